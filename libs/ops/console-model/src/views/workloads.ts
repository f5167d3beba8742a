import type { Tone } from "./page.ts";

export interface Permissions {
  readonly mayScale: boolean;
  readonly mayCordon: boolean;
  readonly mayDrain: boolean;
}

export interface NodeRow {
  readonly name: string;
  readonly isReady: boolean;
  readonly isCordoned: boolean;
  readonly zone: string;
  readonly address: string;
  readonly runtime: string;
  /** Absent if the pods cannot be read. */
  readonly pods?: Readonly<Record<Tone, number>> | undefined;
}

export interface PodRow {
  readonly namespace: string;
  readonly name: string;
  readonly node: string;
  readonly status: string;
  readonly tone: Tone;
  /** Why it is not scheduled, or has failed. Empty if its containers have the cause. */
  readonly message: string;
  readonly readyContainers: number;
  /** The init containers come first. */
  readonly containers: readonly ContainerRow[];
  readonly restarts: number;
  readonly createdAtMs: number;
  /** As `key=value`. */
  readonly labels: readonly string[];
}

export interface ContainerRow {
  readonly name: string;
  readonly isInit: boolean;
  readonly state: string;
  readonly tone: Tone;
  /** Why it waits, and how it last exited. */
  readonly message: string;
  readonly restarts: number;
}

export interface RolloutRow {
  readonly resource: "deployments" | "statefulsets" | "daemonsets";
  readonly namespace: string;
  readonly name: string;
  readonly desired: number;
  readonly updated: number;
  readonly ready: number;
  readonly status: "Complete" | "Progressing" | "Paused" | "Stalled";
}

export interface EventRow {
  readonly id: string;
  readonly namespace: string;
  readonly object: string;
  readonly isWarning: boolean;
  readonly reason: string;
  readonly message: string;
  readonly count: number;
  readonly atMs: number;
}
