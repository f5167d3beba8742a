// What must hold under overload. Pure.
import type { DrillCheck } from "../report.ts";
import type { FloodResult } from "./flood.ts";

/** The flood's rate, as a multiple of the peak. */
export const overloadFactor = 5;
const offeredShareMin = 0.9;
const throughputShareMin = 0.8;
const memoryGrowthMaxMiB = 512;

/** Values that change with an election, a new holder of a Lease, or a node's readiness. */
export interface ClusterState {
  readonly term: number;
  readonly leases: Readonly<Record<string, string>>;
  /** The ready nodes, each with the time since which it is ready. */
  readonly readySince: Readonly<Record<string, string>>;
}

export interface OverloadEvidence {
  readonly peakPerSecond: number;
  readonly durationMs: number;
  readonly result: FloodResult;
  readonly before: ClusterState;
  readonly after: ClusterState;
  /** The largest growth of a server's resident memory; undefined if no server reported it. */
  readonly memoryGrowthBytes: number | undefined;
}

export function overloadChecks(evidence: OverloadEvidence): DrillCheck[] {
  const { peakPerSecond, durationMs, result, before, after, memoryGrowthBytes } = evidence;
  const rateOf = (count: number): number => (count * 1_000) / durationMs;
  const offered = rateOf(result.sent) / peakPerSecond;
  const served = rateOf(result.served) / peakPerSecond;
  const failures = Object.entries(result.failures).map(([reason, count]) => `${count} with ${reason}`);
  const lostLeases = changedKeys(before.leases, after.leases);
  const failedNodes = changedKeys(before.readySince, after.readySince);
  const growthMiB = memoryGrowthBytes === undefined ? undefined : Math.round(memoryGrowthBytes / 2 ** 20);
  return [
    check(
      `the load is ${overloadFactor} times the peak`,
      offered >= overloadFactor * offeredShareMin,
      `${offered.toFixed(1)} times ${Math.round(peakPerSecond)} requests/s were sent`,
    ),
    check("there is no election", after.term === before.term, `term ${before.term}, then ${after.term}`),
    check("no Lease is lost", lostLeases.length === 0, lostLeases.join(", ")),
    check("no node becomes NotReady", failedNodes.length === 0, failedNodes.slice(0, 10).join(", ")),
    check(
      `no server grows by more than ${memoryGrowthMaxMiB} MiB`,
      growthMiB !== undefined && growthMiB <= memoryGrowthMaxMiB,
      growthMiB === undefined ? "no server reported its memory" : `${growthMiB} MiB`,
    ),
    check(
      `throughput is at least ${throughputShareMin * 100} % of the peak`,
      served >= throughputShareMin,
      `${Math.round(served * 100)} %`,
    ),
    check(
      "the excess gets 429 with Retry-After",
      failures.length === 0,
      [`${result.throttled} of ${result.sent} were throttled`, ...failures].join("; "),
    ),
  ];
}

function changedKeys(before: Readonly<Record<string, string>>, after: Readonly<Record<string, string>>): string[] {
  return Object.keys(before).filter((key) => after[key] !== before[key]);
}

function check(name: string, holds: boolean, detail: string): DrillCheck {
  return { name, result: holds ? "passed" : "failed", detail };
}
