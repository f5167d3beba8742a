// Work that spans hosts runs on the server whose member leads, once in each pass of its reconciler.
import type { Topology } from "@triarch/data-dir";
import type { HostReport, OperationProgress, Quorum } from "@triarch/host-plan";
import type { Machine } from "../machine/machine.ts";
import type { ClusterObject } from "./definitions.ts";

/** A task keeps its state in the store: the next pass may run on another server. It never waits for a host. */
export interface LeaderTask {
  /** The key of its request in `spec.operations`, and of its progress. */
  readonly name: string;
  /** @returns whether it expects a change soon, so that the next pass comes sooner */
  sync(pass: LeaderPass): Promise<boolean>;
}

export interface LeaderPass {
  readonly machine: Machine;
  /** With a ready master first. */
  readonly topology: Topology;
  readonly cluster: ClusterObject;
  readonly quorum: Quorum;
  readonly leader: HostReport;
  /** Of this machine's hosts, and of the servers that responded. */
  readonly reports: readonly HostReport[];
  /** No other operation has a turn. */
  readonly mayTakeTurn: boolean;
  /** Aborts when the supervisor stops. */
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
  /** Replaces this task's progress, unless it is unchanged. Fails if the Cluster object changed since it was read. */
  writeProgress(progress: OperationProgress | undefined): Promise<void>;
}
