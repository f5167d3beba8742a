// Administrator access to the API and the etcd ports, from the data directory of a local cluster or a server.
import { seededRng, systemClock } from "@triarch/base";
import { kubeClientFromFile, type BalancedKubeClient } from "@triarch/client";
import type { ServerEndpoint } from "@triarch/host-plan";
import { etcdTls, type ClientTls } from "../credentials/client-tls.ts";
import { etcdUrlOf, peerUrlOf } from "../specs/cluster-spec.ts";
import { requireDataDirectory, type DirectoryOf, type SupervisedDirectory } from "../specs/data-directory.ts";

export interface AdminAccess {
  readonly directory: DirectoryOf<"local" | "server">;
  readonly servers: readonly ServerEndpoint[];
  readonly etcdTls: ClientTls;
  /** A balanced client that the caller closes. */
  readonly connect: (userAgent: string, requestTimeoutMs?: number) => Promise<BalancedKubeClient>;
}

/** @throws OperationError for a kind of directory that has no admin credentials */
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
