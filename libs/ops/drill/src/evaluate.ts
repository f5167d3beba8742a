// Turns a drill's evidence into checks and a report. Pure.
import { checkKeys } from "@triarch/linearizability";
import { failed, figuresOf, intervalsOf, longestGap, outageSpans, succeeded, type Evidence } from "./evidence.ts";
import {
  figureLabels,
  type DrillCheck,
  type DrillReport,
  type FaultSpan,
  type Figure,
  type Figures,
  type Thresholds,
} from "./report.ts";
import type { Scenario } from "./scenario.ts";

export function evaluate(scenario: Scenario, evidence: Evidence, thresholds: Thresholds): DrillReport {
  const { writes = [], roles = [], faults, history, skipped, startedAtMs } = evidence;
  const originMs = faults[0]?.atMs ?? startedAtMs;
  const figures = figuresOf(evidence);
  const linearizability = history === undefined ? null : checkKeys(history).kind;
  const checks: DrillCheck[] =
    skipped === undefined
      ? [
          ...guarantees(evidence, figures, linearizability),
          ...expectations(scenario, evidence),
          ...(evidence.checks ?? []),
          ...probeChecks(evidence),
          ...thresholdChecks(figures, thresholds),
        ]
      : [{ name: "requirements are met", result: "skipped", detail: skipped }];
  const result =
    skipped !== undefined ? "skipped" : checks.some((check) => check.result === "failed") ? "failed" : "passed";
  const fromOrigin = (span: FaultSpan): FaultSpan => ({
    ...span,
    atMs: span.atMs - originMs,
    healedAtMs: span.healedAtMs - originMs,
  });
  const count = (outcome: string): number => writes.filter((write) => write.outcome === outcome).length;
  return {
    drill: scenario.name,
    description: scenario.description,
    cluster: evidence.cluster,
    startedAt: new Date(startedAtMs).toISOString(),
    durationMs: evidence.endedAtMs - startedAtMs,
    result,
    passed: result === "passed",
    leaderBefore: evidence.leaderBefore ?? "",
    leaderAfter: evidence.leaderAfter ?? "",
    writes: { acknowledged: count("ok"), refused: count("rejected"), unknown: count("unknown") },
    ...figures,
    linearizability,
    thresholds,
    checks,
    roles: roles.map((change) => ({ ...change, atMs: change.atMs - originMs })),
    faults: faults.map(fromOrigin),
    ...(evidence.outages && { outages: outageSpans(evidence, evidence.endedAtMs).map(fromOrigin) }),
    intervals: intervalsOf(evidence, originMs),
    acknowledgedAtMs: writes.filter(succeeded).map(({ endMs }) => endMs - originMs),
    ...(evidence.probes && {
      probes: evidence.probes.map(({ probe, samples }) => ({
        name: probe.name,
        requests: samples.length,
        failedRequests: samples.filter(failed).length,
        longestGapMs: longestGap(samples),
      })),
    }),
  };
}

/** What must hold under every fault. */
function guarantees(
  evidence: Evidence,
  figures: Figures,
  linearizability: DrillReport["linearizability"],
): DrillCheck[] {
  const zero = (name: string, figure: Figure): DrillCheck =>
    check(
      name,
      figures[figure] === null
        ? undefined
        : figures[figure] === 0
          ? []
          : [`${figureLabels[figure]}: ${figures[figure]}`],
    );
  return [
    check("every step completed", evidence.errors),
    zero("no acknowledged write is lost", "lostWrites"),
    zero("no write is duplicated", "duplicatedWrites"),
    zero("the watch has no gap", "watchGaps"),
    check(
      "the history is linearizable",
      linearizability === null ? undefined : linearizability === "linearizable" ? [] : [linearizability],
    ),
    check("workers carried on", evidence.disturbedPods),
  ];
}

/** What depends on the scenario and on the cluster. */
function expectations(
  { outage, seamless, losesServers, mayLoseQuorum }: Scenario,
  { writes, reads = [], service, faults, restarted }: Evidence,
): DrillCheck[] {
  const errorsOf = (samples: typeof writes): string[] | undefined =>
    samples?.filter(failed).map(({ error = "" }) => error);
  const fromMs = Math.max(...faults.map((fault) => fault.atMs));
  const untilMs = Math.min(...faults.map((fault) => fault.healedAtMs));
  const duringFault =
    faults.length === 0
      ? undefined
      : writes?.filter((write) => succeeded(write) && write.startMs > fromMs && write.endMs < untilMs);
  return [
    ...(outage
      ? [
          check(
            "no write is acknowledged without a quorum",
            duringFault?.map(({ id }) => `write ${id}`),
          ),
        ]
      : []),
    ...(outage || mayLoseQuorum ? [] : [check("no healthy component restarted", restarted)]),
    ...(seamless ? [check("no API request failed", errorsOf(writes?.concat(reads)))] : []),
    ...(service && !losesServers ? [check("no Service request failed", errorsOf(service))] : []),
  ];
}

function probeChecks({ probes = [] }: Evidence): DrillCheck[] {
  return probes.map(({ probe: { name, failuresMax = Infinity, gapMsMax = Infinity }, samples }) => {
    const failures = samples.filter(failed);
    const gapMs = Math.round(longestGap(samples) ?? 0);
    const summary = `${failures.length} of ${samples.length} requests failed, longest gap ${gapMs} ms`;
    const isWithinLimits = failures.length <= failuresMax && gapMs <= gapMsMax;
    const detail = [summary, failures[0]?.error ?? []].flat().join("; ");
    return { name: `probe ${name}`, result: isWithinLimits ? "passed" : "failed", detail };
  });
}

function thresholdChecks(figures: Figures, thresholds: Thresholds): DrillCheck[] {
  return (Object.entries(thresholds) as [Figure, number][]).map(([figure, limit]) => {
    const value = figures[figure];
    return check(
      `${figure} is at most ${limit}`,
      value === null ? undefined : value <= limit ? [] : [`measured ${value}`],
    );
  });
}

/** @param problems undefined if the drill did not get that far */
function check(name: string, problems: readonly string[] | undefined): DrillCheck {
  if (problems === undefined) return { name, result: "skipped", detail: "not measured" };
  const more = problems.length > 3 ? [`and ${problems.length - 3} more`] : [];
  return {
    name,
    result: problems.length === 0 ? "passed" : "failed",
    detail: [...problems.slice(0, 3), ...more].join("; "),
  };
}
