// What a drill observed, and the figures derived from it. Pure.
import type { KeyOperation } from "@triarch/linearizability";
import type { StoredWrite } from "./api-load.ts";
import type { DrillCheck, DrillReport, FaultSpan, Figures, Interval, RoleChange } from "./report.ts";
import type { Sample } from "./traffic.ts";
import type { UrlProbe } from "./url-probe.ts";

export type WorkloadKind = "Service" | "Deployment" | "StatefulSet";

/** Filled in as the drill proceeds; what it did not reach is absent. Times are wall-clock. */
export interface Evidence {
  readonly cluster: DrillReport["cluster"];
  readonly startedAtMs: number;
  readonly faults: FaultSpan[];
  /** Those that are in effect. Each moves to `faults` when it is healed. */
  activeFaults?: readonly Omit<FaultSpan, "healedAtMs">[];
  /** Steps that failed. */
  readonly errors: string[];
  endedAtMs: number;
  skipped?: string | undefined;
  leaderBefore?: string;
  leaderAfter?: string;
  roles?: readonly RoleChange[];
  writes?: readonly Sample[];
  reads?: readonly Sample[];
  service?: readonly Sample[];
  probes?: readonly { readonly probe: UrlProbe; readonly samples: readonly Sample[] }[];
  history?: readonly KeyOperation[];
  watched?: readonly StoredWrite[];
  stored?: readonly StoredWrite[];
  timeToLeaderMs?: number;
  controllersActMs?: number;
  catchUpMs?: number;
  /** By the workload that the loss of a machine has affected. One that lasts has no end. */
  outages?: Partial<Record<WorkloadKind, { readonly atMs: number; readonly untilMs?: number }>>;
  /** Processes and pods that restarted although no fault was aimed at them. */
  restarted?: readonly string[];
  disturbedPods?: readonly string[];
  /** The scenario's own checks. */
  checks?: readonly DrillCheck[];
}

export const succeeded = (sample: Sample): boolean => sample.outcome === "ok";
export const failed = (sample: Sample): boolean => sample.outcome !== "ok";

export function figuresOf(evidence: Evidence): Figures {
  const { writes = [], reads = [], stored, watched = [] } = evidence;
  const storedIds = new Set(stored?.map(({ id }) => id));
  const round = (value: number | undefined): number | null => (value === undefined ? null : Math.round(value));
  const outageMs = (kind: WorkloadKind): number | null => {
    const { atMs = 0, untilMs } = evidence.outages?.[kind] ?? {};
    return untilMs === undefined ? null : Math.round(untilMs - atMs);
  };
  return {
    longestGapMs: longestGap(writes),
    longestReadGapMs: longestGap(reads),
    writeP50Ms: percentile(writes, 0.5),
    writeP99Ms: percentile(writes, 0.99),
    readP50Ms: percentile(reads, 0.5),
    readP99Ms: percentile(reads, 0.99),
    timeToLeaderMs: round(evidence.timeToLeaderMs),
    controllersActMs: round(evidence.controllersActMs),
    catchUpMs: round(evidence.catchUpMs),
    serviceFailoverMs: outageMs("Service"),
    deploymentFailoverMs: outageMs("Deployment"),
    statefulSetFailoverMs: outageMs("StatefulSet"),
    failedRequests: evidence.writes?.concat(reads).filter(failed).length ?? null,
    unknownWrites: evidence.writes?.filter(({ outcome }) => outcome === "unknown").length ?? null,
    lostWrites: stored ? writes.filter((write) => succeeded(write) && !storedIds.has(write.id)).length : null,
    duplicatedWrites: stored ? stored.length - storedIds.size : null,
    watchGaps: stored ? watchGaps(stored, watched) : null,
    componentRestarts: evidence.restarted?.length ?? null,
    failedServiceRequests: evidence.service?.filter(failed).length ?? null,
  };
}

/**
 * The longest time without a success, from the first response to the last. Once the last request to start has
 * succeeded, no load is offered, so the wait for a straggler is not a gap.
 */
export function longestGap(all: readonly Sample[]): number | null {
  const lastId = all.reduce((last, { id }) => Math.max(last, id), 0);
  const end = all.findIndex((sample) => sample.id === lastId && succeeded(sample));
  const samples = end === -1 ? all : all.slice(0, end + 1);
  const times = samples
    .filter((sample, i) => succeeded(sample) || i === 0 || i === samples.length - 1)
    .map(({ endMs }) => endMs);
  return times.length === 0 ? null : times.reduce((gap, time, i) => Math.max(gap, time - (times[i - 1] ?? time)), 0);
}

function percentile(samples: readonly Sample[], share: number): number | null {
  const latencies = samples
    .filter(succeeded)
    .map(({ startMs, endMs }) => endMs - startMs)
    .sort((a, b) => a - b);
  return latencies[Math.ceil(share * latencies.length) - 1] ?? null;
}

/** Events that are missing, repeated or out of order. */
function watchGaps(stored: readonly StoredWrite[], watched: readonly StoredWrite[]): number {
  const seen = new Set(watched.map(({ revision }) => revision));
  const disordered = watched.filter(({ revision }, i) => revision <= (watched[i - 1]?.revision ?? 0));
  return stored.filter(({ revision }) => !seen.has(revision)).length + disordered.length;
}

/** @param endMs for those that last */
export function outageSpans({ outages = {} }: Evidence, endMs: number): FaultSpan[] {
  return Object.entries(outages).map(([target, { atMs, untilMs = endMs }]) => ({
    target,
    kind: "affected",
    atMs,
    healedAtMs: untilMs,
  }));
}

const intervalMs = 100;

export function intervalsOf(
  { writes = [], reads = [], service = [], probes = [] }: Evidence,
  originMs: number,
): Interval[] {
  const group = (samples: readonly Sample[]): Map<number, Sample[]> =>
    Map.groupBy(samples, ({ startMs }) => Math.floor((startMs - originMs) / intervalMs) * intervalMs);
  const [writesAt, readsAt] = [group(writes), group(reads)];
  return [...group([...writes, ...reads, ...service, ...probes.flatMap(({ samples }) => samples)])]
    .sort(([a], [b]) => a - b)
    .map(([atMs, all]) => ({
      atMs,
      writeMs: percentile(writesAt.get(atMs) ?? [], 1),
      readMs: percentile(readsAt.get(atMs) ?? [], 1),
      errors: all.filter(failed).length,
    }));
}
