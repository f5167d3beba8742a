// Work that spans hosts runs on the server whose member leads, once in each pass of its reconciler.
import type { KubeClient } from "@triarch/client";
import type { ClusterObject, HostRegistry } from "@triarch/cluster-api";
import type { Topology } from "@triarch/host-files";
import type { HostReport, OperationProgress, Quorum } from "@triarch/plans";
import type { Logger } from "@triarch/telemetry";
import type { Deployment } from "./deployment.ts";
import type { AgentProvider } from "./pools/agent-provider.ts";
import type { ControllerPorts } from "./ports.ts";

/** What the controllers know of the machine on which they run. */
export interface ControllerMachine {
  readonly topology: Topology;
  /** The provider of a NodePool's workers on this machine. Only a local cluster has one. */
  readonly localAgents?: ((pool: string) => AgentProvider) | undefined;
}

/** A task keeps its state in the store: the next pass may run on another server. It never waits for a host. */
export interface LeaderTask {
  /** The key of its request in `spec.operations`, and of its progress. */
  readonly name: string;
  /** @returns whether it expects a change soon, so that the next pass comes sooner */
  sync(pass: LeaderPass): Promise<boolean>;
}

export interface LeaderPass extends ControllerMachine, Omit<ControllerPorts, "api"> {
  /** A client of a ready server, with the rights of this task's user. */
  readonly kube: KubeClient;
  /** The same for the server that is `offset` places further, for work that outlives the pass. */
  readonly kubeAt: (offset: number) => KubeClient;
  /** The host records, with the rights of the membership controller. */
  readonly registry: HostRegistry;
  readonly deployment: Deployment;
  readonly cluster: ClusterObject;
  readonly quorum: Quorum;
  readonly leader: HostReport;
  /** Of this machine's hosts, and of the servers that responded. */
  readonly reports: readonly HostReport[];
  /** No other operation has a turn. */
  readonly mayTakeTurn: boolean;
  /** Aborts when the supervisor stops. */
  readonly signal: AbortSignal;
  readonly logger: Logger;
  /** Replaces this task's progress, unless it is unchanged. Fails if the Cluster object changed since it was read. */
  writeProgress(progress: OperationProgress | undefined): Promise<void>;
}
