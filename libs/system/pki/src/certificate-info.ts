// Reads certificates with Node's own parser and decides when they must be renewed.
import { createHash, createPrivateKey, X509Certificate } from "node:crypto";
import type { CertificateNames, KeyPair } from "./certificates.ts";

/** Certificates start this long before they are issued, to tolerate clock skew. */
export const backdateMs = 5 * 60_000;

/** The names and dates of a certificate. */
export interface CertificateInfo extends Required<CertificateNames> {
  readonly usages: readonly ("client" | "server")[];
  readonly isCa: boolean;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** When two thirds of its lifetime have passed. */
  readonly renewAtMs: number;
}

const usageOids = { client: "1.3.6.1.5.5.7.3.2", server: "1.3.6.1.5.5.7.3.1" } as const;

/** More than a server has. Past this, the cache is emptied. */
const parsedMax = 32;
const parsedByPem = new Map<string, X509Certificate>();

/** Parsing costs more than any check below, and a start makes many checks of each certificate. */
function parsed(certificatePem: string): X509Certificate {
  const certificate = parsedByPem.get(certificatePem) ?? new X509Certificate(certificatePem);
  if (parsedByPem.size >= parsedMax) parsedByPem.clear();
  parsedByPem.set(certificatePem, certificate);
  return certificate;
}

/** Reads the first certificate of a PEM string. @throws Error if there is none */
export function certificateInfo(certificatePem: string): CertificateInfo {
  const certificate = parsed(certificatePem);
  // In Node 26, `toLegacyObject` leaves `node:tls` without `createSecureContext` if it is the first to load that module.
  process.getBuiltinModule("node:tls");
  const { subject, ext_key_usage: usages = [] } = certificate.toLegacyObject();
  const notBeforeMs = certificate.validFromDate.getTime();
  const notAfterMs = certificate.validToDate.getTime();
  const issuedMs = notBeforeMs + backdateMs < notAfterMs ? notBeforeMs + backdateMs : notBeforeMs;
  const names = (certificate.subjectAltName ?? "").split(", ");
  const namesAfter = (prefix: string): string[] =>
    names.filter((name) => name.startsWith(prefix)).map((name) => name.slice(prefix.length));
  return {
    commonName: [subject.CN ?? []].flat()[0] ?? "",
    organizations: [subject.O ?? []].flat(),
    dnsNames: namesAfter("DNS:"),
    ipAddresses: namesAfter("IP Address:"),
    usages: (["client", "server"] as const).filter((usage) => usages.includes(usageOids[usage])),
    isCa: certificate.ca,
    notBeforeMs,
    notAfterMs,
    renewAtMs: issuedMs + Math.floor(((notAfterMs - issuedMs) * 2) / 3),
  };
}

/** When a certificate expires, in milliseconds since the epoch. */
export function certificateExpiryMs(certificatePem: string): number {
  return parsed(certificatePem).validToDate.getTime();
}

/** True after `renewAtMs`, which includes expired certificates. */
export function isRenewalDue(certificatePem: string, nowMs: number): boolean {
  return nowMs >= certificateInfo(certificatePem).renewAtMs;
}

/** Whether the CA signed the certificate. Dates are not checked. */
export function isIssuedBy(certificatePem: string, ca: Pick<KeyPair, "certificatePem">): boolean {
  return parsed(certificatePem).verify(parsed(ca.certificatePem).publicKey);
}

/** Whether both halves are well-formed and belong together. */
export function isMatchingPair({ certificatePem, keyPem }: KeyPair): boolean {
  try {
    return parsed(certificatePem).checkPrivateKey(createPrivateKey(keyPem));
  } catch {
    return false;
  }
}

/** Whether the certificate has exactly this subject and at least these alternative names. */
export function coversNames(certificatePem: string, names: CertificateNames): boolean {
  const info = certificateInfo(certificatePem);
  const certificate = parsed(certificatePem);
  return (
    info.commonName === names.commonName &&
    JSON.stringify(info.organizations.toSorted()) === JSON.stringify((names.organizations ?? []).toSorted()) &&
    (names.dnsNames ?? []).every((name) => info.dnsNames.includes(name)) &&
    (names.ipAddresses ?? []).every((address) => certificate.checkIP(address) !== undefined)
  );
}

/** The hexadecimal SHA-256 of the public key, as kubeadm pins a CA. It does not change when the CA is renewed. */
export function publicKeyPin(certificatePem: string): string {
  const der = parsed(certificatePem).publicKey.export({ type: "spki", format: "der" });
  return createHash("sha256").update(der).digest("hex");
}

/** Each certificate of a PEM string, ending in a newline. */
export function splitCertificates(pem: string): readonly string[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => `${block}\n`);
}

/** The serial number, in lower-case hexadecimal. */
export function serialNumberOf(certificatePem: string): string {
  return parsed(certificatePem).serialNumber.toLowerCase();
}

/** A certificate followed by others, such as those that lead to its CA. */
export function withChain(certificatePem: string, chainPem: string): string {
  return chainPem === "" ? certificatePem : `${certificatePem.trimEnd()}\n${chainPem}`;
}
