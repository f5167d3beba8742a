// A CA that is replaced certifies its successor. Servers send these cross-certificates after their own certificate, so a
// client that knows only an earlier CA still verifies them. The reverse does not hold: no successor vouches for an old key.
import { X509Certificate } from "node:crypto";
import { isIssuedBy, publicKeyPin, splitCertificates } from "./certificate-info.ts";

/** One replacement of a CA. */
export interface Succession {
  readonly formerPem: string;
  /** The successor's name and public key, signed by the former CA. */
  readonly crossPem: string;
}

/** The cross-certificates that lead from an issuer back to its predecessors. @param successions oldest first */
export function chainOf(successions: readonly Succession[], issuerPem: string): string {
  const pin = publicKeyPin(issuerPem);
  const last = successions.findLastIndex(({ crossPem }) => publicKeyPin(crossPem) === pin);
  return successions
    .slice(0, last + 1)
    .map(({ crossPem }) => new X509Certificate(crossPem).toString())
    .reverse()
    .join("");
}

/**
 * Decides whether an untrusted party's CA is the pinned one or has succeeded it. Dates are not checked.
 * @returns the first certificate of `caPem` alone; undefined if no chain of signatures leads to it
 */
export function successorOf(pin: string, caPem: string, successions: readonly Succession[]): string | undefined {
  const [current] = splitCertificates(caPem);
  if (current === undefined) return undefined;
  const trusted = new Set([pin]);
  for (const { formerPem, crossPem } of successions) {
    if (trusted.has(publicKeyPin(formerPem)) && isCrossCertificate(crossPem, formerPem))
      trusted.add(publicKeyPin(crossPem));
  }
  return trusted.has(publicKeyPin(current)) ? current : undefined;
}

/** Any node has a certificate from the CA, so only one for another CA counts. */
function isCrossCertificate(crossPem: string, formerPem: string): boolean {
  return new X509Certificate(crossPem).ca && isIssuedBy(crossPem, { certificatePem: formerPem });
}
