// The description of a local cluster, stored as `cluster.json` in its data directory. The first `up` creates it and
// later starts read it, so that ports, names and identities are stable.
import { join } from "node:path";
import { componentPorts } from "@triarch/apimachinery";
import { ensurePrivateDirectory, writePrivateFile } from "@triarch/pki";
import type { Settings } from "@triarch/plans";
import { isCode, messageOf, OperationError } from "@triarch/reporting";
import type { WithPlatform } from "@triarch/platform";
import { supervisorPaths } from "@triarch/supervisor";
import type { MemberState, SettingsState } from "./stored-state.ts";
import { otherOwnerError } from "./other-owner.ts";

export type Runtime = "docker" | "cri" | "hollow";

export interface ServerSpec extends MemberState {
  readonly name: string;
  readonly apiPort: number;
  readonly etcdPort: number;
  readonly peerPort: number;
  readonly schedulerHealthPort: number;
  readonly controllerManagerHealthPort: number;
  /** The address at which workers and pods reach this server, on port 6443. Absent with the hollow runtime. */
  readonly advertiseIp?: string;
  /** Hexadecimal; see `ClusterSpec.storeId`. Absent beside a `storeId` while the server has no member. */
  readonly memberId?: string | undefined;
  /** It was added to a running cluster, so it starts with an empty log and receives its state from the leader. */
  readonly joined?: true | undefined;
}

export interface AgentSpec {
  readonly name: string;
  readonly ip: string;
  readonly kubeletPort: number;
  readonly kubeletHealthPort: number;
  readonly proxyHealthPort: number;
  /** The NodePool that added it, with the zone and the taints that it registers with. */
  readonly pool?: string;
  readonly zone?: string | undefined;
  readonly taints?: readonly string[];
}

export interface ClusterSpec extends SettingsState {
  readonly formatVersion: 1;
  /** Six hex digits, used in the name of everything that the cluster creates on the machine. */
  readonly clusterId: string;
  readonly runtime: Runtime;
  /** The balanced address that kubectl uses: 127.0.0.1 at this port. */
  readonly balancedPort: number;
  readonly balancerHealthPort: number;
  readonly hostProxyHealthPort: number;
  /**
   * The store's own cluster id, hexadecimal. Set by the first change of membership, together with each server's
   * `memberId`: until then the ids follow from the servers' peer addresses.
   */
  readonly storeId?: string;
  /** The settings given to `up`; absent ones have their defaults. */
  readonly settings?: Settings;
  readonly masters: readonly ServerSpec[];
  readonly workers: readonly AgentSpec[];
}

export const limits = { serversMax: 7, agentsMax: 20 } as const;

export const networks = {
  apiServiceIp: "10.96.0.1",
  nodePrefix: "10.254.0",
} as const;

/** Port at which servers are reached on their advertise addresses. */
export const advertisedApiPort = 6443;

export function newClusterSpec(
  options: {
    masters: number;
    workers: number;
    runtime: Runtime;
    basePort: number;
  },
  { platform }: WithPlatform,
): ClusterSpec {
  const { basePort, runtime } = options;
  return {
    formatVersion: 1,
    clusterId: platform.random.bytes(3).toString("hex"),
    runtime,
    balancedPort: basePort,
    balancerHealthPort: basePort + 8,
    hostProxyHealthPort: basePort + 9,
    masters: range(options.masters).map((i) => ({
      ...serverInSlot({ basePort, runtime, name: `m${i + 1}`, slot: i }),
      storeState: "new",
    })),
    workers: range(options.workers).map((i) => agentInSlot({ basePort, runtime, name: `w${i + 1}`, slot: i })),
  };
}

/** A worker with containers has an address of its own, and a hollow one has ports of its own. */
export function agentInSlot(options: {
  readonly basePort: number;
  readonly runtime: Runtime;
  readonly name: string;
  readonly slot: number;
}): AgentSpec {
  const { basePort, runtime, name, slot } = options;
  const hasContainers = runtime !== "hollow";
  return {
    name,
    ip: hasContainers ? `${networks.nodePrefix}.${101 + slot}` : "127.0.0.1",
    kubeletPort: hasContainers ? componentPorts.kubelet : basePort + 50 + slot,
    kubeletHealthPort: hasContainers ? componentPorts.kubeletHealth : basePort + 70 + slot,
    proxyHealthPort: hasContainers ? componentPorts.proxyMetrics : basePort + 90 + slot,
  };
}

/** Slots count from 0; a server's ports and address follow from its own. */
export function serverInSlot(options: {
  readonly basePort: number;
  readonly runtime: Runtime;
  readonly name: string;
  readonly slot: number;
}): ServerSpec {
  const { basePort, runtime, name, slot } = options;
  return {
    name,
    apiPort: basePort + 1 + slot,
    etcdPort: basePort + 10 + slot,
    peerPort: basePort + 20 + slot,
    schedulerHealthPort: basePort + 30 + slot,
    controllerManagerHealthPort: basePort + 40 + slot,
    ...(runtime !== "hollow" ? { advertiseIp: `${networks.nodePrefix}.${11 + slot}` } : {}),
  };
}

export function peerUrlOf(server: ServerSpec): string {
  return `https://127.0.0.1:${server.peerPort}`;
}

export function etcdUrlOf(server: ServerSpec): string {
  return `https://127.0.0.1:${server.etcdPort}`;
}

export function slotOf(spec: ClusterSpec, server: ServerSpec): number {
  return server.apiPort - spec.balancedPort - 1;
}

/** Ports that the cluster's processes take on the machine's own loopback address. */
export function hostPorts(spec: ClusterSpec): readonly number[] {
  const workerPorts = spec.workers.flatMap((worker) => [worker.kubeletPort, worker.kubeletHealthPort]);
  return [
    spec.balancedPort,
    spec.balancerHealthPort,
    ...(spec.runtime !== "hollow" ? [spec.hostProxyHealthPort] : workerPorts),
    ...spec.masters.flatMap(serverPorts),
  ];
}

export function serverPorts(server: ServerSpec): readonly number[] {
  return [
    ...[server.apiPort, server.etcdPort, server.peerPort],
    ...[server.schedulerHealthPort, server.controllerManagerHealthPort],
  ];
}

/** The paths of a cluster's files and folders. */
export function clusterPaths(dataDir: string) {
  const base = supervisorPaths(dataDir);
  const { root } = base;
  return {
    ...base,
    spec: join(root, "cluster.json"),
    kubeconfig: join(root, "kubeconfig"),
    etcdEnv: join(root, "etcd.env"),
    pki: join(root, "pki"),
    config: join(root, "config"),
    snapshots: join(root, "snapshots"),
    bundleDescription: join(root, "config", "bundle.json"),
    member: (name: string) => join(root, name),
  };
}
export type ClusterPaths = ReturnType<typeof clusterPaths>;

/**
 * @returns undefined if the directory is missing or empty
 * @throws OperationError if it holds something else, or an unreadable cluster.json
 */
export async function readClusterSpec(
  paths: ClusterPaths,
  { platform }: WithPlatform,
): Promise<ClusterSpec | undefined> {
  let entries: string[];
  try {
    entries = await platform.files.readdir(paths.root);
  } catch (error) {
    if (isCode(error, "ENOENT")) return undefined;
    throw new OperationError("unreadable", `cannot read the data directory ${paths.root}: ${messageOf(error)}`, {
      remedy: "choose another with --data-dir",
      cause: error,
    });
  }
  if (entries.length === 0) return undefined;
  if (!entries.includes("cluster.json")) {
    throw new OperationError(
      "wrongDirectory",
      `${paths.root} is not a triarch data directory: it has files but no cluster.json`,
      {
        remedy: "choose an empty or new directory with --data-dir; nothing was changed",
      },
    );
  }
  try {
    const spec = JSON.parse(await platform.files.readFile(paths.spec, "utf8")) as ClusterSpec;
    if (spec.formatVersion !== 1 || !Array.isArray(spec.masters) || typeof spec.clusterId !== "string") {
      throw new Error(`unknown format version ${String(spec.formatVersion)}`);
    }
    return spec;
  } catch (error) {
    throw (
      otherOwnerError(paths.spec, error) ??
      new OperationError("unknownFormat", `cannot use ${paths.spec}: ${messageOf(error)}`, {
        remedy: "it may be damaged or belong to another version of triarch; nothing was changed",
        cause: error,
      })
    );
  }
}

/** @throws OperationError when there is no cluster */
export async function requireClusterSpec(paths: ClusterPaths, { platform }: WithPlatform): Promise<ClusterSpec> {
  const spec = await readClusterSpec(paths, { platform });
  if (spec === undefined) {
    throw new OperationError("noCluster", `there is no cluster in ${paths.root}`, {
      remedy: "start one with `triarch up`, or pass its --data-dir",
    });
  }
  return spec;
}

export async function writeClusterSpec(
  paths: ClusterPaths,
  spec: ClusterSpec,
  { platform }: WithPlatform,
): Promise<void> {
  await ensurePrivateDirectory(paths.root, { platform });
  await writePrivateFile(paths.spec, `${JSON.stringify(spec, undefined, 2)}\n`, { platform });
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i);
}
