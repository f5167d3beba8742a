// What differs between the machine of `triarch up`, with many hosts, and that of a server or an agent, with one.
import type { Topology } from "@triarch/host-files";
import type {
  DesiredHost,
  GroupState,
  HostChange,
  HostOrders,
  HostReport,
  Incarnation,
  ObservedHost,
  UnregisteredHost,
  Peer,
  Quorum,
  Settings,
  SettingsTarget,
} from "@triarch/plans";
import type { AgentProvider } from "../controllers/pools/agent-provider.ts";

export interface Machine {
  readonly topology: Topology;
  /** Servers first. */
  readonly hosts: readonly DesiredHost[];
  /** Follows the name of a store's folder when it is set aside. */
  readonly keptStoreSuffix: string;
  /** Durable and atomic. */
  record(host: string, change: HostChange): Promise<void>;
  /** Replaces the certificates that are missing, invalid or due; with `rotate`, all leaves. */
  renewCertificates(options: { readonly rotate: boolean }): Promise<void>;
  /** Writes kubeconfigs and the other files that follow from certificates and servers. */
  writeFiles(): Promise<void>;
  /** The provider of a NodePool's workers on this machine. Only a local cluster has one. */
  readonly localAgents?: ((pool: string) => AgentProvider) | undefined;
  /** Absent if all hosts are on this machine. */
  readonly network?: HostNetwork;
  /** Absent if the supervisor cannot restart itself. */
  readonly installation?: HostInstallation | undefined;
}

export interface HostInstallation {
  versions(): Promise<NonNullable<ObservedHost["versions"]>>;
  /** Begins the supervisor's shutdown, after which the installed version runs in its place. */
  restart(version: string): Promise<void>;
}

/** How a server or an agent deals with the other hosts. */
export interface HostNetwork {
  address(): Promise<Pick<ObservedHost, "hasAddress" | "addressDevice" | "addressLink" | "detectedAddress">>;
  /** What `status` should say about the address. */
  addressProblems?(): readonly string[];
  unregisteredHosts?(): readonly UnregisteredHost[];
  /** @param own this host's report to them */
  exchange(own: HostReport | undefined): Promise<PeerNews>;
  portState(): Promise<GroupState>;
  openPort(): Promise<void>;
  /** The content of a shared file, from any server that has it. */
  fetchFile(digest: string): Promise<Uint8Array>;
  /** @throws OperationError "usage" if this host could not hold the virtual IP of these settings */
  validateVirtualIp(settings: Settings): Promise<void>;
  /** @throws OperationError "usage" if this host cannot run with WireGuard, or without it, as these settings say */
  validateWireGuard?(settings: Settings): Promise<void>;
  confirmJoin(): Promise<void>;
  /** For a host that was removed, and whose kubelet has stopped. */
  stopPods(): Promise<void>;
  /** A server's periodic tasks while it has a quorum. */
  maintain(quorum: Quorum): Promise<void>;
}

export interface PeerNews {
  readonly peers: readonly Peer[];
  /** Of the servers that responded. */
  readonly reports: readonly HostReport[];
  readonly notices: readonly Incarnation[];
  /** For an agent, which does not read the Cluster object itself. */
  readonly target?: SettingsTarget | undefined;
  readonly orders?: HostOrders | undefined;
  /** For an agent: the digest of the CAs to trust, and the revoked serial numbers. */
  readonly trust?: { readonly digest: string; readonly revoked: readonly string[] } | undefined;
  /** For an agent: each responding server's list of revoked serial numbers. */
  readonly revocations?: readonly (readonly string[])[];
  /** No server accepted this host's certificate or was accepted by it, as after a rotation of the CA that it missed. */
  readonly isUntrusted?: boolean;
  /** For a server: the API URL of another one that has a quorum and other CAs. */
  readonly otherCasAt?: string | undefined;
  /** A server says that this agent, or this server's member, has been removed. */
  readonly isRemoved?: boolean;
}
