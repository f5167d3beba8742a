import { createCa, crossSign, dayMs, issueCertificate, type KeyPair } from "@triarch/pki";

const validity = { nowMs: Date.now() - 10 * dayMs, validityDays: 100 };

export const ca = await createCa({ commonName: "ca", ...validity });
export const nextCa = await createCa({ commonName: "next-ca", ...validity });
export const crossCertificatePem = await crossSign(ca, nextCa.certificatePem, validity.nowMs);

export async function issue(
  issuer: KeyPair,
  usage: "client" | "server",
  overrides: { nowMs?: number; validityDays?: number } = {},
): Promise<{ cert: string; key: string }> {
  const names = { commonName: usage, dnsNames: ["api.test"], ipAddresses: ["127.0.0.1", "10.0.0.1"] };
  const { certificatePem, keyPem } = await issueCertificate(issuer, {
    ...names,
    usages: [usage],
    ...validity,
    ...overrides,
  });
  return { cert: certificatePem, key: keyPem };
}

export const serverTls = { ...(await issue(ca, "server")), ca: ca.certificatePem };
export const clientTls = { ...(await issue(ca, "client")), ca: ca.certificatePem };
