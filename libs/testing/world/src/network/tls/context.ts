import type { SecureContextOptions } from "node:tls";
import { assert } from "@triarch/base";
import { codedError } from "../errors.ts";
import { parseCertificate, type Certificate } from "./certificate.ts";

const certificatePattern = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g;

/** The credentials and the trust store of one side. Without `ca` nothing is trusted: there are no public CAs. */
export class SecureContext {
  readonly trusted: readonly Certificate[];
  /** What this side presents. It is empty without a certificate or without a key. */
  readonly chain: readonly Certificate[];
  allowsPartialChain: boolean;
  /** Node's native context, on which the product sets the flag that `tls.Server` drops from its options. */
  readonly context = { setAllowPartialTrustChain: (): void => void (this.allowsPartialChain = true) };

  /** @throws Error if the certificate or the key is malformed, or if they do not match */
  constructor({ ca, cert, key, allowPartialTrustChain }: SecureContextOptions) {
    this.allowsPartialChain = allowPartialTrustChain === true;
    this.trusted = (pemOf(ca).match(certificatePattern) ?? []).flatMap(parseOrSkip);
    const [certPem, keyPem] = [pemOf(cert), pemOf(key)];
    const own = certPem === "" ? [] : (certPem.match(certificatePattern) ?? [certPem]).map(parseCertificate);
    const [leaf] = own;
    if (leaf === undefined || keyPem === "") {
      this.chain = [];
      return;
    }
    if (!leaf.matchesKey(keyPem)) {
      throw codedError(
        "ERR_OSSL_X509_KEY_VALUES_MISMATCH",
        "error:05800074:x509 certificate routines::key values mismatch",
      );
    }
    // OpenSSL completes a lone certificate from the trust store.
    this.chain = own.length > 1 ? own : linkIssuers(leaf, this.trusted);
  }
}

export function contextOf(options: SecureContextOptions & { readonly secureContext?: unknown }): SecureContext {
  const { secureContext = new SecureContext(options) } = options;
  assert(secureContext instanceof SecureContext, "the secure context was created by the simulated network");
  return secureContext;
}

/** The leaf followed by its issuers, linked by name. */
export function linkIssuers(leaf: Certificate, candidates: readonly Certificate[]): Certificate[] {
  const chain = [leaf];
  for (let last = leaf; !last.isSelfSigned;) {
    const issuer = candidates.find((candidate) => !chain.includes(candidate) && last.namesAsIssuer(candidate));
    if (issuer === undefined) break;
    chain.push(issuer);
    last = issuer;
  }
  return chain;
}

function pemOf(value: SecureContextOptions["ca" | "cert" | "key"]): string {
  return [value ?? []]
    .flat()
    .map((part) => (typeof part === "object" && "pem" in part ? part.pem : part).toString())
    .join("\n");
}

function parseOrSkip(pem: string): Certificate[] {
  try {
    return [parseCertificate(pem)];
  } catch {
    return [];
  }
}
