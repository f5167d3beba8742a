// Checks the certificate and key of a `kubernetes.io/tls` Secret. Any content is stored, but users often paste the
// wrong file, so a warning with Go's message describes what was found.
import { certificateProblem, pemBlocks } from "./pem.ts";

/**
 * Checks the types of the PEM blocks and the outline of the certificate, not whether the key matches the certificate.
 *
 * @param certificate base64, as in the JSON field
 * @returns a warning, or undefined if both a certificate and a key are present
 */
export function keyPairProblem(certificate: string, key: string): string | undefined {
  const leaf = pemBlocks(certificate).find(({ label }) => label === "CERTIFICATE");
  return (
    missingCertificate(labelsOf(certificate)) ?? missingKey(labelsOf(key)) ?? (leaf && certificateProblem(leaf.bytes))
  );
}

function missingCertificate(labels: readonly string[]): string | undefined {
  if (labels.includes("CERTIFICATE")) return undefined;
  if (labels.length === 0) return "tls: failed to find any PEM data in certificate input";
  if (labels.length === 1 && isKey(labels[0])) {
    const found = "failed to find certificate PEM data in certificate input, but did find a private key";
    return `tls: ${found}; PEM inputs may have been switched`;
  }
  const others = `after skipping PEM blocks of the following types: [${labels.join(" ")}]`;
  return `tls: failed to find "CERTIFICATE" PEM block in certificate input ${others}`;
}

function missingKey(labels: readonly string[]): string | undefined {
  if (labels.some(isKey)) return undefined;
  if (labels.length === 0) return "tls: failed to find any PEM data in key input";
  if (labels.length === 1 && labels[0] === "CERTIFICATE") {
    return "tls: found a certificate rather than a key in the PEM for the private key";
  }
  const others = `after skipping PEM blocks of the following types: [${labels.join(" ")}]`;
  return `tls: failed to find PEM block with type ending in "PRIVATE KEY" in key input ${others}`;
}

function labelsOf(field: string): readonly string[] {
  return pemBlocks(field).map(({ label }) => label);
}

function isKey(label = ""): boolean {
  return /(^| )PRIVATE KEY$/.test(label);
}
