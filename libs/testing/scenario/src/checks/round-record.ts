// What has run on each machine during a round, and what the scenario has done to it.
import type { Step, WriterSpec } from "../scenario.ts";
import type { Grant, Period, Trouble } from "../site/host.ts";
import type { Activity } from "../world.ts";

export interface HostRecord {
  readonly name: string;
  readonly isServer: boolean;
  readonly isNode: boolean;
  /** Its pool may drain and replace it. */
  readonly isPooled: boolean;
  /** No server and no peer has heard it, as when a standby has replaced it. */
  readonly isExcluded: boolean;
  /** It was removed or destroyed, so its troubles do not end. */
  readonly hasLeft: boolean;
  /** When it was first seen ready. */
  readonly joinedAtMs: number;
  readonly activities: readonly Activity[];
  /** Of this round. */
  readonly troubles: readonly Trouble[];
  readonly grants: readonly Grant[];
}

/** The operator has ordered a move of a database, whose command says that the pod restarts. */
export interface OrderedStop {
  readonly workload: string;
  readonly atMs: number;
}

export interface RoundRecord {
  readonly fromMs: number;
  readonly steps: readonly Step[];
  readonly hosts: readonly HostRecord[];
  readonly writers: ReadonlyMap<string, WriterSpec>;
  /** Of all rounds. */
  readonly orderedStops: readonly OrderedStop[];
  /** The shortest that is in force. */
  readonly leaseMs: number;
  /** The longest time from a pod's clearance to its container's start. */
  readonly startMsMax: number;
  /** The greatest error of a recorded time. */
  readonly sampleMs: number;
}

export type Cause = Trouble["cause"]["kind"];

export function troublesOf({ troubles }: HostRecord, ...kinds: Cause[]): readonly Trouble[] {
  return troubles.filter(({ cause }) => kinds.includes(cause.kind));
}

export function contains({ fromMs, untilMs }: Period, atMs: number): boolean {
  return fromMs <= atMs && atMs <= untilMs;
}

export function hasStep({ steps }: RoundRecord, kinds: readonly string[]): boolean {
  return steps.some(({ kind }) => kinds.includes(kind));
}
