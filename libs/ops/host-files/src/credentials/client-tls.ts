import { join } from "node:path";
import { readPolledFile } from "@triarch/pki";
import { systemPlatform, type OnPlatform } from "@triarch/platform";
import type { ClusterPaths } from "../specs/cluster-spec.ts";

export interface ClientTls {
  readonly caPem: string;
  readonly certificatePem: string;
  readonly keyPem: string;
}

/** Credentials for the etcd ports. */
export function etcdTls(paths: ClusterPaths, { platform = systemPlatform }: OnPlatform = {}): Promise<ClientTls> {
  return readTls(paths, "etcd-client", "etcd-ca", { platform });
}

/** The key pair `name` of the pki folder, with the CA that verifies the other side. */
export async function readTls(
  paths: ClusterPaths,
  name: string,
  ca = "ca",
  { platform = systemPlatform }: OnPlatform = {},
): Promise<ClientTls> {
  const read = (file: string): Promise<string> => readPolledFile(platform, join(paths.pki, file));
  const [caPem, certificatePem, keyPem] = await Promise.all([
    read(`${ca}.crt`),
    read(`${name}.crt`),
    read(`${name}.key`),
  ]);
  return { caPem, certificatePem, keyPem };
}
