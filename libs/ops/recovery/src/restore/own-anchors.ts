// Every certificate in a CA's file is a trust anchor of its ports. Where CAs share a root and each file has the whole
// chain, each port would therefore accept the certificates of all.
import {
  certificateInfo,
  dayMs,
  isIssuedBy,
  type KeyPair,
  publicKeyPin,
  renewCa,
  splitCertificates,
} from "@triarch/pki";

/**
 * The first certificate of a CA's file, and those after it that lead to no other CA.
 * @param others the files of the other CAs
 */
export function ownAnchors(file: string, others: readonly string[]): string[] {
  const all = [file, ...others].flatMap(splitCertificates);
  const foreign = new Set(others.flatMap((other) => splitCertificates(other).slice(0, 1)));
  // The loop also visits the issuers that it adds.
  for (const certificate of foreign) for (const issuer of issuersAmong(all, certificate)) foreign.add(issuer);
  const foreignPins = new Set([...foreign].map(publicKeyPin));
  return splitCertificates(file).filter((pem, index) => index === 0 || !foreignPins.has(publicKeyPin(pem)));
}

/**
 * Clients that use OpenSSL need a self-signed anchor, so a CA that has lost its root signs its own certificate. Its key,
 * subject and expiry stay, and clients that have the original verify the same leaves.
 * @param anchors what stays of `ca.certificatePem`, beginning with the CA's own certificate
 */
export async function withRoot(ca: KeyPair, anchors: readonly string[], nowMs: number): Promise<string> {
  const [own = "", ...rest] = anchors;
  const chain = new Set([own]);
  for (const certificate of chain)
    for (const issuer of issuersAmong(splitCertificates(ca.certificatePem), certificate)) chain.add(issuer);
  if (isIssuedBy(own, ca) || [...chain].every((certificate) => anchors.includes(certificate))) return anchors.join("");
  const validityDays = (certificateInfo(own).notAfterMs - nowMs) / dayMs;
  const { certificatePem } = await renewCa(ca, { nowMs, validityDays });
  return [...splitCertificates(certificatePem), ...rest].join("");
}

function issuersAmong(candidates: readonly string[], certificate: string): string[] {
  return candidates.filter((certificatePem) => isIssuedBy(certificate, { certificatePem }));
}
