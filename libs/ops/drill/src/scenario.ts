// What a scenario is, and what the engine lets it do.
import type { ClusterConnection } from "@triarch/cluster-api";
import type { KubeClient } from "@triarch/client";
import type { ServerEndpoint } from "@triarch/plans";
import type { Fault } from "@triarch/supervisor";
import type { Evidence } from "./evidence.ts";
import type { DrillCheck, Role } from "./report.ts";
import type { UrlProbe } from "./url-probe.ts";
import type { Workload } from "./workload.ts";

export type ElectedComponent = "scheduler" | "controller-manager";

/** A process of the cluster. `owner` is the member's or node's name, or an elected component's identity. */
export interface Target {
  readonly component: "apiserver" | ElectedComponent | "kubelet" | "guard";
  readonly owner: string;
}

export type Requirement =
  | "three servers"
  | "two nodes"
  | "iptables"
  | "zones"
  | "node pool"
  | "node failover"
  | "standbys"
  | "strace"
  | "faketime";

export interface Scenario {
  readonly name: string;
  readonly description: string;
  readonly needs: readonly Requirement[];
  /** The API is expected to be down during the fault, and elected components may restart. */
  readonly outage?: true;
  /** No API request may fail. */
  readonly seamless?: true;
  /** Whole servers are lost with their pods. The load goes through the virtual IP, if the cluster has one. */
  readonly losesServers?: true;
  /** The drill's pods have the default tolerations, and are spread over the nodes. */
  readonly hasPlainWorkload?: true;
  /** Like `outage`, but the quorum may also stay. */
  readonly mayLoseQuorum?: true;
  /** The user's own URLs, which are requested throughout. */
  readonly probes?: readonly UrlProbe[];
  /** Default: 280 s. */
  readonly deadlineMs?: number;
  /** It changes the cluster permanently, or slows it for minutes, so `all` leaves it out. */
  readonly onlyByName?: true;
  /** Injects the fault and waits for the cluster's reaction. The engine heals whatever is still in effect afterwards. */
  readonly run: (drill: Drill) => Promise<void>;
}

/** A running drill. Every wait is bounded and throws when it times out. */
export interface Drill {
  readonly servers: readonly ServerEndpoint[];
  readonly voterCount: number;
  readonly client: KubeClient;
  readonly access: ClusterConnection;
  /** The drill's own namespace, which is deleted at its end. */
  readonly namespace: string;
  readonly signal: AbortSignal;
  /** The roles when the drill began. */
  readonly leader: ServerEndpoint;
  readonly follower: ServerEndpoint;
  holderOf(component: ElectedComponent): Promise<string>;
  /** A node that runs a pod of the drill's workload. */
  busyNode(): Promise<string>;
  inject(target: Target, fault: Fault): Promise<void>;
  /**
   * Freezes every process of a server and cuts its link. An installed server returns by itself, after 12 s or `--hold`.
   * Call it for several servers concurrently to lose them together. @throws Error if the drill runs on that server
   */
  loseServer(server: ServerEndpoint): Promise<void>;
  /** Stalls the files of a server's store, and those of the guards on its machine. */
  stallDisk(server: ServerEndpoint): Promise<void>;
  /** Takes a node off the network. An installed one returns by itself, after `durationMs`. @returns when it was lost */
  loseMachine(node: { readonly name: string; readonly hasOwnAddress: boolean }, durationMs: number): Promise<number>;
  /** The drill's Deployment, and what has been observed so far. */
  readonly workload: Workload;
  readonly evidence: Evidence;
  /** The server on which the leading instance runs. */
  serverOf(component: ElectedComponent): Promise<ServerEndpoint | undefined>;
  virtualIpHolder(): Promise<ServerEndpoint | undefined>;
  replaceMember(name: string): Promise<void>;
  /** Restarts the server's processes, one at a time, with a wrong wall clock. Threads of its supervisor keep theirs. */
  skewClock(server: ServerEndpoint, offsetMs: number): Promise<void>;
  moveLeader(server: ServerEndpoint): Promise<void>;
  /** Kills a kubelet whose machine is expected to be deleted, so that healing it may fail. */
  destroyWorker(node: string): Promise<void>;
  /** The servers that have a role now. */
  withRole(role: Role): readonly ServerEndpoint[];
  /** Waits for every injection, so that none begins after the drill has healed. @throws the first failure */
  together(injections: readonly Promise<void>[]): Promise<void>;
  /** Reports the duration of `wait` as the time of recovery. */
  recovery(wait: () => Promise<unknown>): Promise<void>;
  until<T>(
    what: string,
    probe: () => Promise<T | undefined | false> | T | undefined | false,
    timeoutMs?: number,
  ): Promise<T>;
  /** Reports the duration of `run` as a fault of the whole cluster. */
  during<T>(kind: string, run: () => Promise<T>): Promise<T>;
  /** Adds the scenario's own checks to the report. */
  addChecks(checks: readonly DrillCheck[]): void;
  rotateAuthorities(): Promise<void>;
  awaitNewLeader(): Promise<void>;
  /** Scales the Deployment under the fault. Unless the scenario does so itself, the engine does after `run`. */
  awaitControllers(): Promise<void>;
  awaitPodsMovedFrom(node: string): Promise<void>;
  /** Heals all faults and waits until every member and node is ready. */
  heal(): Promise<void>;
}
