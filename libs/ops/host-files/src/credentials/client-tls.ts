import { join } from "node:path";
import { readPolledFile } from "@triarch/pki";
import type { WithPlatform } from "@triarch/platform";
import type { ClusterPaths } from "../specs/cluster-spec.ts";

export interface ClientTls {
  readonly caPem: string;
  readonly certificatePem: string;
  readonly keyPem: string;
}

/** Credentials for the etcd ports. */
export function etcdTls(paths: ClusterPaths, { platform }: WithPlatform): Promise<ClientTls> {
  return readTls(paths, "etcd-client", { ca: "etcd-ca", platform });
}

/** The key pair `name` of the pki folder, with the CA that verifies the other side. */
export async function readTls(
  paths: ClusterPaths,
  name: string,
  { platform, ca = "ca" }: WithPlatform & { readonly ca?: string | undefined },
): Promise<ClientTls> {
  const read = (file: string): Promise<string> => readPolledFile(platform, join(paths.pki, file));
  const [caPem, certificatePem, keyPem] = await Promise.all([
    read(`${ca}.crt`),
    read(`${name}.crt`),
    read(`${name}.key`),
  ]);
  return { caPem, certificatePem, keyPem };
}
