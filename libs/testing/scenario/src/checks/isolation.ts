// When a node has reached neither the API nor most nodes, according to what the scenario has done.
import { ports, type Period } from "../site/host.ts";
import { contains, hasStep, troublesOf, type HostRecord, type RoundRecord } from "./round-record.ts";

/** They destroy every server, and restore the cluster on new machines. */
export const rebuildingSteps = ["rebuild", "rebuild-at-once"];
/** The last renewal may be this much older than the accident, and the next one may come this long after it. */
const renewalMs = 2_000;
/** A node turns to its peers only after this long without a renewal. */
const outageMs = 8_000;
/** A guard that is being stopped tries for this long to withdraw its commitment, which then ends. */
const withdrawalMs = 12_000;
const stepMs = 100;

/** Whether the node has lacked the API for the whole lease before `atMs`, and most nodes for as long as it called them. */
export function hasLostLease(round: RoundRecord, host: HostRecord, atMs: number): boolean {
  const marginMs = renewalMs + round.sampleMs;
  const hasLasted = (lengthMs: number, holds: (ms: number) => boolean): boolean => {
    let sinceMs = atMs - marginMs - lengthMs;
    for (let ms = sinceMs; ms <= atMs; ms += stepMs) {
      if (!holds(ms)) sinceMs = ms + stepMs;
      else if (ms - sinceMs >= lengthMs) return true;
    }
    return false;
  };
  const isStopping = during(troublesOf(host, "stopping"), atMs - round.sampleMs);
  const isIsolated = (ms: number): boolean => mayLackApi(round, host, ms) && lacksMajority(round, host, ms);
  if (isStopping && hasLasted(withdrawalMs - marginMs, isIsolated)) return true;
  const lengthMs = round.leaseMs - marginMs;
  return (
    hasLasted(lengthMs, (ms) => mayLackApi(round, host, ms)) &&
    hasLasted(lengthMs - outageMs, (ms) => lacksMajority(round, host, ms))
  );
}

/** The periods in which nothing has left the machine. One that has lost its power is silent until triarch is ready. */
export function silences(host: HostRecord): readonly Period[] {
  return [...troublesOf(host, "partition", "hang"), ...withStart(host, troublesOf(host, "power-cut", "reboot"))];
}

/** A server has an API of its own. */
export function filtersToApi(host: HostRecord): readonly Period[] {
  return host.isServer ? [] : filters(host, ports.api, "out");
}

/** Promise 3 allows the loss of any one server to pause the writes for longer than a lease. */
function mayLackApi({ hosts }: RoundRecord, host: HostRecord, atMs: number): boolean {
  const outages = hosts
    .filter(({ isServer }) => isServer)
    .flatMap((server) => [...silences(server), ...troublesOf(server, "killed", "stopped", "unready", "stalled-disk")]);
  return during([...silences(host), ...troublesOf(host, "crashed-guard"), ...filtersToApi(host), ...outages], atMs);
}

/** A stalled disk hides no node from another. */
function lacksMajority(round: RoundRecord, host: HostRecord, atMs: number): boolean {
  if (during([...silences(host), ...troublesOf(host, "crashed-guard")], atMs)) return true;
  const isDown = (other: HostRecord): boolean =>
    during([...silences(other), ...withStart(other, troublesOf(other, "killed", "crashed-guard"))], atMs);
  const reaches = (other: HostRecord): boolean =>
    !isDown(other) && !during([...filters(other, ports.guard, "in"), ...filters(host, ports.guard, "out")], atMs);
  // Until the operator reconnects it, an agent knows only the servers that were destroyed.
  const isUnknown = (other: HostRecord): boolean =>
    hasStep(round, rebuildingSteps) && !host.isServer && other.isServer && !isDown(other);
  const nodes = round.hosts.filter((other) => other.isNode && other.joinedAtMs <= atMs && !isUnknown(other));
  return 2 * nodes.filter((other) => other === host || reaches(other)).length <= nodes.length;
}

/** Extends each period until the host is ready again. */
function withStart(host: HostRecord, periods: readonly Period[]): readonly Period[] {
  return periods.map(({ fromMs, untilMs }) => {
    const start = troublesOf(host, "unready").find((unready) => contains(unready, untilMs));
    return { fromMs, untilMs: start?.untilMs ?? untilMs };
  });
}

function filters({ troubles }: HostRecord, port: number, direction: "in" | "out"): readonly Period[] {
  return troubles.filter(
    ({ cause }) => cause.kind === "filtered-port" && cause.port === port && cause.direction === direction,
  );
}

function during(periods: readonly Period[], atMs: number): boolean {
  return periods.some((period) => contains(period, atMs));
}
