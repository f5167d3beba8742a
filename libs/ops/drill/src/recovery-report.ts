// The report of a drill that injects no fault into the real cluster. The recovery time is reported as `catchUpMs`.
import type { ClusterConnection } from "@triarch/cluster-api";
import { figureLabels, type DrillCheck, type DrillReport, type Figures, type Thresholds } from "./report.ts";

export interface RecoveryRun {
  readonly drill: { readonly name: string; readonly description: string };
  readonly access: ClusterConnection;
  readonly thresholds: Thresholds;
  readonly started: Date;
}

export function passedIf(condition: boolean): DrillCheck["result"] {
  return condition ? "passed" : "failed";
}

export function recoveryTimeCheck(catchUpMs: number, thresholds: Thresholds): DrillCheck {
  const [name, detail] = ["recovery time", `${catchUpMs} ms until the API was ready`];
  if (thresholds.catchUpMs === undefined)
    return { name, result: "skipped", detail: `${detail}; not checked, because catchUpMs has no threshold` };
  return { name, result: passedIf(catchUpMs <= thresholds.catchUpMs), detail };
}

export function recoveryReport(
  { drill, access, thresholds, started }: RecoveryRun,
  checks: readonly DrillCheck[],
  { acknowledged = 0, ...figures }: Partial<Figures> & { readonly acknowledged?: number } = {},
): DrillReport {
  const results = checks.map(({ result }) => result);
  const result = (["failed", "passed"] as const).find((candidate) => results.includes(candidate)) ?? "skipped";
  return {
    ...(Object.fromEntries(Object.keys(figureLabels).map((figure) => [figure, null])) as Figures),
    ...figures,
    drill: drill.name,
    description: drill.description,
    cluster: { id: access.clusterId, members: access.servers.map(({ name }) => name) },
    startedAt: started.toISOString(),
    durationMs: Date.now() - started.getTime(),
    result,
    passed: result === "passed",
    leaderBefore: "",
    leaderAfter: "",
    writes: { acknowledged, refused: 0, unknown: 0 },
    linearizability: null,
    thresholds,
    checks,
    roles: [],
    faults: [],
    intervals: [],
    acknowledgedAtMs: [],
  };
}
