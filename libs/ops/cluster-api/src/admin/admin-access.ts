// Administrator access to the API and the etcd ports, from a data directory or from a kubeconfig.
import { join } from "node:path";
import { seededRng } from "@triarch/base";
import type { BalancedKubeClient } from "@triarch/client";
import {
  etcdTls,
  readTls,
  readKeyring,
  etcdUrlOf,
  peerUrlOf,
  requireDataDirectory,
  type ClientTls,
  type DirectoryOf,
  type SupervisedDirectory,
} from "@triarch/host-files";
import { typedSettings, type SecretsKeys, type ServerEndpoint, type Settings } from "@triarch/plans";
import type { Platform, WithPlatform } from "@triarch/platform";

/** Names a cluster. A kubeconfig takes precedence over the data directory. */
export interface ClusterTarget {
  readonly dataDir: string;
  readonly kubeconfig?: string | undefined;
}

/** What an administrator's commands need of a cluster, on one of its machines or on another. */
export interface ClusterConnection {
  readonly platform: Platform;
  readonly target: ClusterTarget;
  /** Undefined on another machine. */
  readonly directory: DirectoryOf<"local" | "server"> | undefined;
  readonly clusterId: string;
  readonly runtime: string;
  readonly servers: readonly ServerEndpoint[];
  /** The settings of one server, whose files are on that server, and its default folder for scheduled snapshots. */
  readonly settings: Settings;
  readonly snapshotsDir: string;
  readonly etcdTls: ClientTls;
  /** Replaces `etcdTls`, after a phase of a rotation. */
  readonly renewEtcdTls: () => Promise<void>;
  /** For the API and the supervisors' ports. */
  readonly adminTls: () => Promise<ClientTls>;
  /** The content of the EncryptionConfiguration, if there is one. */
  readonly readEncryptionFile: () => Promise<Uint8Array | undefined>;
  /** The keys that `triarch secrets-encryption` manages. */
  readonly readSecretsKeys: () => Promise<SecretsKeys>;
  /** A balanced client that the caller closes. */
  readonly connect: (userAgent: string, requestTimeoutMs?: number) => Promise<BalancedKubeClient>;
}

export interface AdminAccess extends ClusterConnection {
  readonly directory: DirectoryOf<"local" | "server">;
}

/** @throws OperationError if the target has no administrator's credentials, or no remote server responds */
export async function openCluster(
  { dataDir, kubeconfig }: ClusterTarget,
  { platform }: WithPlatform,
): Promise<ClusterConnection> {
  if (kubeconfig === undefined) return openAdminAccess(dataDir, { platform });
  return (await import("./remote-access.ts")).openRemoteCluster(platform, kubeconfig);
}

/** @throws OperationError for a kind of directory that has no admin credentials */
export async function openAdminAccess(dataDir: string, { platform }: WithPlatform): Promise<AdminAccess> {
  const directory = await requireDataDirectory(dataDir, ["local", "server"], { platform });
  const { spec, paths } = directory;
  const { settings = {} } = spec;
  const encryptionFile = typedSettings(settings).encryptionProviderConfig;
  let storeTls = await etcdTls(paths, { platform });
  return {
    platform: platform,
    target: { dataDir },
    directory,
    clusterId: spec.clusterId,
    runtime: "role" in spec ? typedSettings(settings).runtime : spec.runtime,
    servers: serversOf(directory),
    settings,
    snapshotsDir: join(paths.root, "snapshots"),
    get etcdTls() {
      return storeTls;
    },
    renewEtcdTls: async () => void (storeTls = await etcdTls(paths, { platform })),
    adminTls: () => readTls(paths, "admin", { platform }),
    readEncryptionFile: async () =>
      encryptionFile === undefined ? undefined : platform.files.readFile(encryptionFile),
    readSecretsKeys: async () => (await readKeyring(paths.pki, { platform })).secrets,
    connect: (userAgent, requestTimeoutMs) => connectWith(paths.kubeconfig, userAgent, { requestTimeoutMs, platform }),
  };
}

/** A balanced client for a kubeconfig file. */
export async function connectWith(
  kubeconfig: string,
  userAgent: string,
  { platform, requestTimeoutMs = 10_000 }: WithPlatform & { readonly requestTimeoutMs?: number | undefined },
): Promise<BalancedKubeClient> {
  const { kubeClientFromFile } = await import("../api/balanced-client.ts");
  return kubeClientFromFile(
    kubeconfig,
    {
      clock: platform.clock,
      rng: seededRng(platform.process.pid),
      userAgent,
      requestTimeoutMs,
    },
    { platform },
  );
}

/** Every server, as reached from this machine. */
export function serversOf({ spec }: Pick<SupervisedDirectory, "spec">): readonly ServerEndpoint[] {
  if ("role" in spec) return spec.servers;
  return spec.masters.map((server) => ({
    name: server.name,
    apiUrl: `https://127.0.0.1:${server.apiPort}`,
    etcdUrl: etcdUrlOf(server),
    peerUrl: peerUrlOf(server),
  }));
}
