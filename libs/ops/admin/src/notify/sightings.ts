// What the sender has seen of each failure in its recent checks. It is not shared: a new sender starts again. Pure.
import type { StatusProblem } from "../cluster/problem.ts";
import { isOpen, type FailureKey, type Journal } from "./journal.ts";

export type ReportedProblem = StatusProblem & { readonly runbook?: string };

export interface Observation {
  readonly problems: readonly ReportedProblem[];
  /** False if a part of the cluster could not be read. A problem's absence is then no evidence of its end. */
  readonly isComplete: boolean;
  /** Those that planned work explains. */
  readonly expected: readonly FailureKey[] | "all";
}

/** Durations use the monotonic clock, and only what people read uses the wall clock. */
export interface Now {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

export interface Sighting {
  readonly first: Now;
  readonly last: Now;
  readonly count: number;
  /** Empty if the latest check did not find it. */
  readonly problems: readonly ReportedProblem[];
  readonly expectedAtMs: number | undefined;
}

export type Sightings = ReadonlyMap<FailureKey, Sighting>;

/** A restart or an election is over sooner. */
const hold = { ms: 15_000, checks: 3 };
/** Planned work may take this long, and then counts as stuck or forgotten. */
const plannedHoldMs = { maintenance: 3_600_000, other: 600_000 };
/** A machine needs a moment after the operation has finished with it. */
const afterPlannedMs = 45_000;
/** How long a failure must be gone, by the number of its incidents in the last hours. One that flaps thus stays open. */
const clearMs = [30_000, 30_000, 180_000, 1_800_000];
const flapWindowMs = 6 * 3_600_000;
/** Further failures count as one. */
const failuresMax = 200;

export function keyOf({ subject, code }: StatusProblem): FailureKey {
  return subject ?? code;
}

export function openKeys({ incidents }: Journal): ReadonlySet<FailureKey> {
  const failures = incidents.filter(isOpen).flatMap((incident) => incident.failures);
  return new Set(failures.filter(({ endedAtMs }) => endedAtMs === undefined).map(({ key }) => key));
}

export function sight(before: Sightings, observation: Observation, journal: Journal, now: Now): Sightings {
  const told = openKeys(journal);
  const found = grouped(observation.problems, new Set([...before.keys(), ...told]));
  const after = new Map<FailureKey, Sighting>();
  for (const key of new Set([...found.keys(), ...told, ...before.keys()])) {
    const previous = before.get(key) ?? { first: now, last: now, count: 0, problems: [], expectedAtMs: undefined };
    const problems = found.get(key) ?? [];
    const isPresent = problems.length > 0;
    const isExpected =
      observation.expected === "all" || observation.expected.includes(key) || isInMaintenance(problems);
    const sighting = {
      first: previous.first,
      last: isPresent || (told.has(key) && !observation.isComplete) ? now : previous.last,
      count: previous.count + Number(isPresent),
      problems,
      expectedAtMs: isExpected && isPresent ? now.monotonicMs : previous.expectedAtMs,
    };
    if (told.has(key) || now.monotonicMs - sighting.last.monotonicMs < (clearMs[0] ?? 0)) after.set(key, sighting);
  }
  return after;
}

function grouped(problems: readonly ReportedProblem[], known: Set<FailureKey>): Map<FailureKey, ReportedProblem[]> {
  return Map.groupBy(problems, (problem) => {
    const key = keyOf(problem);
    if (known.size < failuresMax || key === "quorum") known.add(key);
    return known.has(key) ? key : "others";
  });
}

function isInMaintenance(problems: readonly ReportedProblem[]): boolean {
  return problems.some(({ code }) => code === "maintenance");
}

/** It is there, and planned work does not explain it. */
export function isUnexplained({ first, problems, expectedAtMs = -Infinity }: Sighting, now: Now): boolean {
  const limitMs = isInMaintenance(problems) ? plannedHoldMs.maintenance : plannedHoldMs.other;
  return (
    problems.length > 0 &&
    (now.monotonicMs - expectedAtMs >= afterPlannedMs || now.monotonicMs - first.monotonicMs >= limitMs)
  );
}

export function isDue(sighting: Sighting, now: Now): boolean {
  const hasLasted = now.monotonicMs - sighting.first.monotonicMs >= hold.ms && sighting.count >= hold.checks;
  return hasLasted && isUnexplained(sighting, now);
}

/** @returns how long a failure that was told has been over, which is negative until it is */
export function overForMs(key: FailureKey, { last }: Sighting, { incidents }: Journal, now: Now): number {
  const recent = incidents
    .flatMap(({ failures }) => failures)
    .filter((failure) => failure.key === key && now.wallMs - (failure.endedAtMs ?? now.wallMs) < flapWindowMs);
  return now.monotonicMs - last.monotonicMs - (clearMs[Math.min(recent.length, clearMs.length - 1)] ?? 0);
}
