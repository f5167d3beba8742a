// Verifies a chain in the order of OpenSSL's X509_verify_cert. Node lets it continue after an error, so the last error is
// the one that is reported.
import { codedError } from "../errors.ts";
import type { Certificate } from "./certificate.ts";
import type { SecureContext } from "./context.ts";

const messages = {
  CERT_HAS_EXPIRED: "certificate has expired",
  CERT_NOT_YET_VALID: "certificate is not yet valid",
  CERT_SIGNATURE_FAILURE: "certificate signature failure",
  DEPTH_ZERO_SELF_SIGNED_CERT: "self-signed certificate",
  INVALID_PURPOSE: "unsuitable certificate purpose",
  PATH_LENGTH_EXCEEDED: "path length constraint exceeded",
  SELF_SIGNED_CERT_IN_CHAIN: "self-signed certificate in certificate chain",
  UNABLE_TO_GET_ISSUER_CERT: "unable to get issuer certificate",
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: "unable to get local issuer certificate",
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: "unable to verify the first certificate",
};
const usageOids = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" };

type Code = keyof typeof messages;
type Usage = keyof typeof usageOids;

/** @param presented the peer's certificate, followed by the issuers that it sent */
export function verifyChain(
  presented: readonly Certificate[],
  context: SecureContext,
  usage: Usage,
  nowMs: number,
): Error | undefined {
  const { chain, trustError } = buildChain(presented, context, nowMs);
  const code = signatureOrTimeError(chain, context, nowMs) ?? extensionError(chain, usage) ?? trustError;
  return code === undefined ? undefined : codedError(code, messages[code]);
}

/** A trusted issuer is preferred to a presented one, and after it only trusted ones are considered. */
function buildChain(
  presented: readonly Certificate[],
  { trusted, allowsPartialChain }: SecureContext,
  nowMs: number,
): { readonly chain: readonly Certificate[]; readonly trustError?: Code } {
  const chain = presented.slice(0, 1);
  const isTrusted = ({ fingerprint }: Certificate): boolean => trusted.some((ca) => ca.fingerprint === fingerprint);
  let isInStore = false;
  for (let last = chain[0]; last !== undefined;) {
    if (last.isSelfSigned) {
      if (isTrusted(last)) return { chain };
      return { chain, trustError: chain.length === 1 ? "DEPTH_ZERO_SELF_SIGNED_CERT" : "SELF_SIGNED_CERT_IN_CHAIN" };
    }
    const anchor = issuerAmong(trusted, chain, last, nowMs);
    isInStore ||= anchor !== undefined;
    last = isInStore ? anchor : issuerAmong(presented, chain, last, nowMs);
    if (last !== undefined) chain.push(last);
    if (isInStore && allowsPartialChain) return { chain };
  }
  const leaf = chain.slice(0, 1);
  if (allowsPartialChain && leaf.some(isTrusted)) return { chain: leaf };
  return { chain, trustError: isInStore ? "UNABLE_TO_GET_ISSUER_CERT" : "UNABLE_TO_GET_ISSUER_CERT_LOCALLY" };
}

function issuerAmong(
  candidates: readonly Certificate[],
  chain: readonly Certificate[],
  certificate: Certificate,
  nowMs: number,
): Certificate | undefined {
  const issuers = candidates.filter((candidate) => certificate.namesAsIssuer(candidate) && !chain.includes(candidate));
  return issuers.find((issuer) => timeError(issuer, nowMs) === undefined) ?? issuers[0];
}

function extensionError(chain: readonly Certificate[], usage: Usage): Code | undefined {
  let code: Code | undefined;
  let pathLength = 0;
  for (const [depth, certificate] of chain.entries()) {
    if (depth > 0 && !certificate.isCa && !certificate.isSelfSigned) code = "INVALID_PURPOSE";
    if (certificate.extendedKeyUsages?.includes(usageOids[usage]) === false) code = "INVALID_PURPOSE";
    if (pathLength > certificate.pathLengthMax) code = "PATH_LENGTH_EXCEEDED";
    if (depth > 0 && certificate.subject !== certificate.issuer) pathLength++;
  }
  return code;
}

/** OpenSSL goes from the root to the leaf, so its last error is the one nearest to the leaf. */
function signatureOrTimeError(chain: readonly Certificate[], context: SecureContext, nowMs: number): Code | undefined {
  for (const [depth, certificate] of chain.entries()) {
    const issuer = chain[depth + 1];
    const code = timeError(certificate, nowMs);
    if (code !== undefined) return code;
    if (issuer !== undefined && !certificate.isSignedBy(issuer)) return "CERT_SIGNATURE_FAILURE";
    if (chain.length === 1 && !certificate.isSelfSigned && !context.allowsPartialChain) {
      return "UNABLE_TO_VERIFY_LEAF_SIGNATURE";
    }
  }
  return undefined;
}

function timeError({ notBeforeMs, notAfterMs }: Certificate, nowMs: number): Code | undefined {
  if (nowMs < notBeforeMs) return "CERT_NOT_YET_VALID";
  return nowMs >= notAfterMs ? "CERT_HAS_EXPIRED" : undefined;
}
