// Repeats the drill `machine-loss` on three installed servers that run pods. The lost one leads the store and the controllers.
import { loadavg } from "node:os";
import { resolve } from "node:path";
import type { DrillReport } from "@triarch/drill";
import { LightLab } from "@triarch/lab";
import { WorkerServers } from "../../test/hosts/worker-servers.ts";
import { triarchProgram } from "../test/test-clusters.ts";
import { drillMeasures } from "./drill-measures.ts";
import { median, progress, range, short, table, worst } from "./figures.ts";
import type { Outcome } from "./outcome.ts";

const figures = ["serviceFailoverMs", "deploymentFailoverMs", "statefulSetFailoverMs"] as const;

interface MachineLossOptions {
  readonly rounds: number;
  readonly json: boolean;
  /** A built checkout. */
  readonly baseline: string | undefined;
}

export async function benchMachineLoss({ rounds, json, baseline }: MachineLossOptions): Promise<Outcome> {
  if (baseline === undefined) {
    const reports = await runDrills(rounds);
    return {
      text: json ? JSON.stringify(reports) : reportsTable(reports),
      measures: drillMeasures(reports),
      peers: [],
    };
  }
  // The servers share this machine's Docker, so the two clusters take turns, in alternating order.
  const [ours, theirs]: [DrillReport[], DrillReport[]] = [[], []];
  const sides = [
    { name: "this checkout", reports: ours, program: undefined },
    { name: "baseline", reports: theirs, program: triarchProgram(resolve(baseline)) },
  ];
  for (let round = 0; round < rounds; round++)
    for (const { name, reports, program } of round % 2 === 0 ? sides : sides.toReversed()) {
      progress(`round ${round + 1}: ${name}`);
      reports.push(...(await runDrills(1, program)));
    }
  const text = json ? JSON.stringify({ current: ours, baseline: theirs }) : comparisonTable(ours, theirs);
  return { text, measures: drillMeasures(ours), peers: [] };
}

/** On one new cluster. */
async function runDrills(rounds: number, program?: string): Promise<DrillReport[]> {
  const reports: DrillReport[] = [];
  const lab = await LightLab.create();
  try {
    const cluster = await WorkerServers.start(lab, program);
    for (let round = 0; round < rounds; round++) {
      const { leader, report } = await cluster.loseLeader();
      const measured = figures.map((figure) => report[figure]).join(", ");
      progress(`${leader} ${report.result}: ${measured} ms, load average ${loadavg()[0]}`);
      for (const check of report.checks) if (check.result === "failed") progress(`  ${check.name}: ${check.detail}`);
      reports.push(report);
    }
  } finally {
    await lab.destroy();
  }
  return reports;
}

function reportsTable(reports: readonly DrillReport[]): string {
  const rows = figures.map((figure) => [figure, ...summary(valuesOf(reports, figure))]);
  return `${table(["figure", "median", "worst"], rows)}\n${passed(reports)} drills passed`;
}

/** A ratio is the median of the rounds' ratios. */
function comparisonTable(ours: readonly DrillReport[], theirs: readonly DrillReport[]): string {
  const rows = figures.map((figure) => {
    const [oursMs, theirsMs] = [valuesOf(ours, figure), valuesOf(theirs, figure)];
    const ratios = oursMs.map((ms, round) => ms / (theirsMs[round] ?? NaN));
    return [figure, ...summary(oursMs), ...summary(theirsMs), short(median(ratios)), range(ratios)];
  });
  const heading = ["figure", "median", "worst", "baseline", "worst", "ratio", "its range"];
  return `${table(heading, rows)}\n${passed(ours)} drills passed, and ${passed(theirs)} of the baseline`;
}

function valuesOf(reports: readonly DrillReport[], figure: (typeof figures)[number]): number[] {
  return reports.map((report) => report[figure] ?? Infinity);
}

function summary(values: readonly number[]): string[] {
  return [short(median(values)), short(worst(values))];
}

function passed(reports: readonly DrillReport[]): string {
  return `${reports.filter((report) => report.passed).length} of ${reports.length}`;
}
