// Promise 12 as rules over what has run and what the scenario has done. They use neither the API nor the product's
// classification of pods. docs/internals/scenarios.md lists each exemption.
import type { Step, WriterSpec } from "../scenario.ts";
import { ports, type Trouble } from "../site/host.ts";
import { pools } from "../steps/pools.ts";
import { workloadOf } from "../workload/volume-writers.ts";
import type { Activity } from "../world.ts";

export interface HostRecord {
  readonly name: string;
  readonly isServer: boolean;
  readonly isNode: boolean;
  /** Its pool may drain and replace it. */
  readonly isPooled: boolean;
  /** No server and no peer hears it, as when a standby has replaced it. */
  readonly isExcluded: boolean;
  /** Of the writers and the queue. */
  readonly activities: readonly Activity[];
  /** Of this round. */
  readonly troubles: readonly Trouble[];
}

export interface RoundRecord {
  readonly fromMs: number;
  readonly steps: readonly Step[];
  readonly hosts: readonly HostRecord[];
  readonly writers: ReadonlyMap<string, WriterSpec>;
  /** Node failover is on throughout. */
  readonly isOn: boolean;
  /** The longest time from a pod's clearance to its container's start. */
  readonly startMsMax: number;
}

/** They destroy every server, and restore the cluster on new machines. */
export const rebuildingSteps = ["rebuild", "rebuild-at-once"];
/** They bring back pods of the past, or have the operator delete a Node. */
const rewindingSteps = ["restore", "recover", ...rebuildingSteps, "remove", "revert"];
const deletingSteps = [...rewindingSteps, "drain", "rollout", "maintenance", "passing-agent"];
/** The lab's steps take machines down without a record of the trouble. */
const unrecordedSteps = ["reboot", "lost-address"];

/** @returns a description of two machines that have written to one volume, or under one identity, at once */
export function secondWriter(round: RoundRecord): string | undefined {
  if (hasStep(round, rewindingSteps)) return undefined;
  const all = round.hosts.flatMap((host) => host.activities.map((activity) => ({ ...activity, host })));
  for (const second of all.filter(({ fromMs }) => fromMs >= round.fromMs)) {
    const writer = round.writers.get(workloadOf(second.pod));
    for (const first of all) {
      if (first.host === second.host || first.fromMs > second.fromMs || first.untilMs <= second.fromMs) continue;
      const isRival =
        writer === undefined ? first.pod === second.pod : workloadOf(first.pod) === workloadOf(second.pod);
      if (!isRival || (writer !== undefined && mayShare(round, writer, first.host, second.fromMs))) continue;
      return `${second.pod} started on ${second.host.name} while it ran on ${first.host.name} as ${first.pod}`;
    }
  }
  return undefined;
}

function mayShare(round: RoundRecord, { owner, access }: WriterSpec, first: HostRecord, atMs: number): boolean {
  if (!round.isOn) return true;
  if (owner === "statefulset" || access === "ReadWriteOncePod") return false;
  if (access === "ReadWriteMany") return true;
  // As in Kubernetes, pods on healthy nodes may share an unattached ReadWriteOnce volume.
  const lasting = first.troubles.filter(({ fromMs, untilMs }) => fromMs < atMs - round.startMsMax && atMs < untilMs);
  const host = { ...first, troubles: lasting };
  return !isCutOff(host) && !has(host, "killed", "stopped", "hung-runtime") && !lacksApi(host);
}

/** @returns a description of a pod that was stopped for nothing */
export function needlessStop(round: RoundRecord): string | undefined {
  if (hasStep(round, unrecordedSteps)) return undefined;
  for (const host of round.hosts.filter((candidate) => !mayLoseLease(round, candidate))) {
    for (const { pod, state, untilMs } of host.activities) {
      if (state === "running" || untilMs < round.fromMs) continue;
      // A guard that starts after its lease has run out suspends the pods until it has renewed.
      if (state === "suspended" && has(host, "killed", "stopped")) continue;
      if (state === "stopped" && mayBeDeleted(round, host, pod)) continue;
      return `${pod} was ${state} on ${host.name}, although that reached most nodes`;
    }
  }
  return undefined;
}

/** It has reached neither the API nor most nodes. */
function mayLoseLease(round: RoundRecord, host: HostRecord): boolean {
  if (host.isExcluded || isCutOff(host)) return true;
  const { hosts } = round;
  const isDown = (other: HostRecord): boolean => isCutOff(other) || has(other, "killed");
  const reaches = (other: HostRecord): boolean =>
    !isDown(other) && !filters(other, ports.guard, "in") && !filters(host, ports.guard, "out");
  // Until the operator reconnects it, an agent knows only the servers that were destroyed.
  const isUnknown = (other: HostRecord): boolean =>
    hasStep(round, rebuildingSteps) && !host.isServer && other.isServer && !isDown(other);
  const nodes = hosts.filter((other) => other.isNode && !isUnknown(other));
  const reached = nodes.filter((other) => other === host || reaches(other));
  const mayLackApi =
    lacksApi(host) || hosts.some((other) => other.isServer && (isDown(other) || has(other, "stopped")));
  return mayLackApi && 2 * reached.length <= nodes.length;
}

/** By the operator, by a pool, or because its own toleration of a node that is not ready has ended. */
function mayBeDeleted(round: RoundRecord, host: HostRecord, pod: string): boolean {
  if (hasStep(round, deletingSteps)) return true;
  if (round.steps.some(({ parameters }) => parameters["service"] === "runtime")) return true;
  if (host.isPooled && hasStep(round, Object.keys(pools))) return true;
  const mayBeUnready = has(host, "killed", "stopped", "hung-runtime", "full-disk") || lacksApi(host);
  return mayBeUnready && (host.isPooled || round.writers.get(workloadOf(pod))?.tolerates === "10s");
}

function isCutOff(host: HostRecord): boolean {
  return has(host, "partition", "power-cut", "hang");
}

/** A server has an API of its own. */
function lacksApi(host: HostRecord): boolean {
  return !host.isServer && filters(host, ports.api, "out");
}

function has({ troubles }: HostRecord, ...kinds: Trouble["cause"]["kind"][]): boolean {
  return troubles.some(({ cause }) => kinds.includes(cause.kind));
}

function filters({ troubles }: HostRecord, port: number, direction: "in" | "out"): boolean {
  return troubles.some(
    ({ cause }) => cause.kind === "filtered-port" && cause.port === port && cause.direction === direction,
  );
}

function hasStep({ steps }: RoundRecord, kinds: readonly string[]): boolean {
  return steps.some(({ kind }) => kinds.includes(kind));
}
