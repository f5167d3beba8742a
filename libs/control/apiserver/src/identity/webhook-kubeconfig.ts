import type { ClusterAccess } from "@triarch/client";
import type { Platform } from "@triarch/platform";

/** Reads the kubeconfig that describes a webhook. @throws Error that names the file and the field */
export async function readWebhookKubeconfig(
  platform: Platform,
  file: string,
  beforeRead: (path: string) => void,
): Promise<ClusterAccess> {
  const { readKubeconfig } = await import("@triarch/client");
  const access = await readKubeconfig(file, beforeRead, { platform });
  const unsupported = { exec: access.exec, as: access.impersonate, "proxy-url": access.proxyUrl };
  for (const [field, value] of Object.entries(unsupported)) {
    if (value !== undefined) throw new Error(`kubeconfig ${file}: ${field} is not supported for a webhook; remove it`);
  }
  if (access.caPem?.includes("-----BEGIN CERTIFICATE-----") === false) {
    throw new Error(`kubeconfig ${file}: certificate-authority holds no PEM certificate`);
  }
  try {
    platform.network.createSecureContext({ cert: access.clientCertificatePem, key: access.clientKeyPem });
  } catch (cause) {
    throw new Error(`kubeconfig ${file}: client-certificate and client-key are malformed or do not match`, { cause });
  }
  return access;
}
