// Administrator access to the API and the etcd ports, from the data directory of a local cluster or a server.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { seededRng, systemClock } from "@triarch/base";
import { kubeClientFromFile, type BalancedKubeClient } from "@triarch/client";
import { etcdUrlOf, peerUrlOf, type ClusterPaths } from "../cluster/cluster-spec.ts";
import type { ServerEndpoint } from "../host/host-spec.ts";
import { requireDataDirectory, type DirectoryOf, type SupervisedDirectory } from "./data-directory.ts";

export interface ClientTls {
  readonly caPem: string;
  readonly certificatePem: string;
  readonly keyPem: string;
}

export interface AdminAccess {
  readonly directory: DirectoryOf<"local" | "server">;
  readonly servers: readonly ServerEndpoint[];
  readonly etcdTls: ClientTls;
  /** A balanced client that the caller closes. */
  readonly connect: (userAgent: string, requestTimeoutMs?: number) => Promise<BalancedKubeClient>;
}

/** @throws CommandFailure for a kind of directory that has no admin credentials */
export async function openAdminAccess(dataDir: string): Promise<AdminAccess> {
  const directory = await requireDataDirectory(dataDir, ["local", "server"]);
  return {
    directory,
    servers: serversOf(directory),
    etcdTls: await etcdTls(directory.paths),
    connect: (userAgent, requestTimeoutMs) => connectWith(directory.paths.kubeconfig, userAgent, requestTimeoutMs),
  };
}

/** A balanced client for a kubeconfig file. */
export function connectWith(
  kubeconfig: string,
  userAgent: string,
  requestTimeoutMs = 10_000,
): Promise<BalancedKubeClient> {
  return kubeClientFromFile(kubeconfig, {
    clock: systemClock,
    rng: seededRng(process.pid),
    userAgent,
    requestTimeoutMs,
  });
}

/** Every master, as reached from this machine. */
export function serversOf({ spec }: Pick<SupervisedDirectory, "spec">): readonly ServerEndpoint[] {
  if ("role" in spec) return spec.servers;
  return spec.masters.map((master) => ({
    name: master.name,
    apiUrl: `https://127.0.0.1:${master.apiPort}`,
    etcdUrl: etcdUrlOf(master),
    peerUrl: peerUrlOf(master),
  }));
}

/** Credentials for the etcd ports. */
export function etcdTls(paths: ClusterPaths): Promise<ClientTls> {
  return readTls(paths, "etcd-client", "etcd-ca");
}

/** The key pair `name` of the pki folder, with the CA that verifies the other side. */
export async function readTls(paths: ClusterPaths, name: string, ca = "ca"): Promise<ClientTls> {
  const read = (file: string): Promise<string> => readFile(join(paths.pki, file), "utf8");
  const [caPem, certificatePem, keyPem] = await Promise.all([
    read(`${ca}.crt`),
    read(`${name}.crt`),
    read(`${name}.key`),
  ]);
  return { caPem, certificatePem, keyPem };
}
