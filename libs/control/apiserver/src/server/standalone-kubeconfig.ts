import { resolve } from "node:path";
import { renderKubeconfig } from "@triarch/client";
import { readOptionalFile, writePrivateFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { standaloneFiles, type StandaloneOptions } from "./standalone.ts";

const cluster = "triarch-api";

/**
 * With TLS it has the administrator's certificate, which keeps the token off the disk.
 * @returns the file's path, or undefined if another kubeconfig is there, which is left as it is
 */
export async function writeStandaloneKubeconfig(
  platform: Platform,
  { dataDir, port, token, secure }: StandaloneOptions,
): Promise<string | undefined> {
  const file = resolve(dataDir, "kubeconfig");
  const existing = await readOptionalFile(file, { platform });
  if (existing?.includes(`current-context: ${cluster}\n`) === false) return undefined;
  const server = `${secure ? "https" : "http"}://127.0.0.1:${port}`;
  const { ca, adminCert, adminKey } = standaloneFiles(dataDir);
  const read = (file: string): Promise<string> => platform.files.readFile(file, "utf8");
  const credentials = secure
    ? { caPem: await read(ca), clientCertificatePem: await read(adminCert), clientKeyPem: await read(adminKey) }
    : { ...(token !== undefined && { token }) };
  const access = { servers: [server], insecureSkipTlsVerify: false, ...credentials };
  const content = renderKubeconfig({ cluster, user: "admin" }, server, access);
  await writePrivateFile(file, content, { mode: 0o600, platform });
  return file;
}
