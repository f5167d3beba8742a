// Parsed certificates and the results of their signature checks. A simulation repeats the same few in every handshake.
import { createPrivateKey, X509Certificate } from "node:crypto";
import type { PeerCertificate } from "node:tls";
import { BoundedMap } from "@triarch/base";

/** Beyond it, the oldest entry is dropped. */
const cachedCertificatesMax = 4_096;
const cache = new BoundedMap<string, Certificate>(cachedCertificatesMax);

/** The DER of a CA's basic constraints with a path length, which `X509Certificate` does not expose. */
const pathLengthPattern = /0603551d13(?:0101ff)?040830060101ff0201(..)/;

/** @throws Error if the certificate is malformed */
export function parseCertificate(pem: string): Certificate {
  const cached = cache.get(pem);
  if (cached !== undefined) return cached;
  const certificate = new Certificate(pem);
  cache.set(pem, certificate);
  return certificate;
}

export class Certificate {
  readonly pem: string;
  readonly x509: X509Certificate;
  readonly fingerprint: string;
  readonly subject: string;
  readonly issuer: string;
  readonly isCa: boolean;
  readonly isSelfSigned: boolean;
  /** OIDs. Undefined allows every usage. */
  readonly extendedKeyUsages: readonly string[] | undefined;
  readonly pathLengthMax: number;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly #namedIssuers = new WeakMap<Certificate, boolean>();
  readonly #signers = new WeakMap<Certificate, boolean>();
  #matchingKeyPem: string | undefined;
  #legacyObject: PeerCertificate | undefined;

  constructor(pem: string) {
    const x509 = new X509Certificate(pem);
    this.pem = pem;
    this.x509 = x509;
    this.fingerprint = x509.fingerprint256;
    this.subject = x509.subject;
    this.issuer = x509.issuer;
    this.isCa = x509.ca;
    this.isSelfSigned = this.subject === this.issuer && this.isSignedBy(this);
    this.extendedKeyUsages = x509.keyUsage;
    const pathLength = pathLengthPattern.exec(x509.raw.toString("hex"))?.[1];
    this.pathLengthMax = pathLength === undefined ? Infinity : Number.parseInt(pathLength, 16);
    this.notBeforeMs = x509.validFromDate.getTime();
    this.notAfterMs = x509.validToDate.getTime();
  }

  /** Compares names and key identifiers, and checks no signature. */
  namesAsIssuer(issuer: Certificate): boolean {
    if (this.issuer !== issuer.subject) return false;
    return memoized(this.#namedIssuers, issuer, () => this.x509.checkIssued(issuer.x509));
  }

  isSignedBy(issuer: Certificate): boolean {
    return memoized(this.#signers, issuer, () => this.x509.verify(issuer.x509.publicKey));
  }

  /** @throws Error if the key is malformed */
  matchesKey(keyPem: string): boolean {
    if (keyPem !== this.#matchingKeyPem && !this.x509.checkPrivateKey(createPrivateKey(keyPem))) return false;
    this.#matchingKeyPem = keyPem;
    return true;
  }

  toPeerCertificate(): PeerCertificate {
    return { ...(this.#legacyObject ??= this.x509.toLegacyObject()) };
  }
}

function memoized(results: WeakMap<Certificate, boolean>, issuer: Certificate, check: () => boolean): boolean {
  const result = results.get(issuer) ?? check();
  results.set(issuer, result);
  return result;
}
