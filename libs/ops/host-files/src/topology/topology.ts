// What runs on this machine. A local cluster, a server and an agent are all described this way, and certificates,
// configuration and processes are derived from the description alone.
import { join } from "node:path";
import { formatIp, parseIpRange } from "@triarch/apimachinery";
import type { BundleDescription } from "@triarch/backups";
import { assertDefined } from "@triarch/base";
import { typedSettings, type Settings } from "@triarch/plans";
import type { ClusterPaths, Runtime } from "../specs/cluster-spec.ts";
import type { StoreIdentity } from "../specs/host-spec.ts";

/** A component's process name and its health port on 127.0.0.1. */
export interface ComponentPlan {
  readonly process: string;
  readonly healthPort: number;
  /** Runs as a thread of the supervisor. */
  readonly thread?: boolean;
}

export interface ServerPlan {
  readonly name: string;
  readonly process: string;
  readonly dataDir: string;
  /** The IP addresses in its certificates. */
  readonly addresses: readonly string[];
  readonly listen: { readonly api: readonly string[]; readonly etcd: string; readonly peer: string };
  readonly advertise: string | undefined;
  /** Undefined until a joining server has been added. */
  readonly store: StoreIdentity | undefined;
  /** Overrides the setting for this server. */
  readonly logLevel?: string | undefined;
  /** Gives the server the URLs of peers that have moved. */
  readonly peerUrlsFile?: string;
  readonly scheduler: ComponentPlan & { readonly identity: string };
  readonly controllerManager: ComponentPlan & { readonly identity: string };
}

export interface WorkerPlan {
  readonly name: string;
  readonly ip: string;
  readonly dataDir: string;
  readonly kubeletPort: number;
  /** The command prefix that enters the worker's network namespace. */
  readonly enter: readonly string[];
  /** The default of the kubelet's `--pod-max-pids`. */
  readonly podPidsMax?: number | undefined;
  /** For a worker of a NodePool in a local cluster, in place of the machine's settings. */
  readonly registration?: { readonly zone: string | undefined; readonly taints: readonly string[] };
  /** The worker's own containerd, in a local cluster with the CRI runtime. */
  readonly containerd?: {
    readonly rootDir: string;
    readonly stateDir: string;
    readonly logFile: string;
    readonly enter: readonly string[];
  };
  readonly kubelet: ComponentPlan;
  readonly proxy: ComponentPlan;
}

export interface Topology {
  /** A copy that is only read, so its servers neither install nor remove the ingress. */
  readonly isScratch?: boolean;
  readonly clusterId: string;
  readonly runtime: Runtime;
  readonly paths: ClusterPaths;
  readonly settings: Settings;
  /** What an encrypted backup carries beside the snapshot. */
  readonly bundle: BundleDescription;
  readonly isLocal: boolean;
  readonly servers: readonly ServerPlan[];
  readonly workers: readonly WorkerPlan[];
  /** Gives servers a route to pods and Services where no worker shares their network namespace. */
  readonly hostProxy: (ComponentPlan & { readonly ip: string }) | undefined;
  readonly urls: {
    readonly kubectl: string;
    readonly api: readonly string[];
    readonly apiFromWorkers: readonly string[];
    readonly etcd: readonly string[];
  };
}

/** An address of the primary Service range: offset 1 is the API, offset 10 is DNS. The range has at least 16 addresses. */
export function serviceAddress(settings: Settings, offset: 1 | 10): string {
  const range = assertDefined(parseIpRange(typedSettings(settings).serviceCidr[0] ?? ""), "service-cidr is valid");
  return formatIp(range.family, range.first + BigInt(offset));
}

/** Undefined: the machine's own runtime, at its usual socket. */
export function criEndpointOf({ settings }: Topology, { containerd }: WorkerPlan): string | undefined {
  if (containerd !== undefined) return `unix://${join(containerd.stateDir, "containerd.sock")}`;
  return typedSettings(settings).containerRuntimeEndpoint;
}

/** Log collectors read /var/log. The workers of a local cluster leave the machine's directories alone. */
export function containerLogDir({ enter, dataDir }: WorkerPlan): string {
  return enter.length === 0 ? "/var/log" : join(dataDir, "container-logs");
}

export function proxyStateDir({ dataDir }: WorkerPlan): string {
  return join(dataDir, "proxy");
}
