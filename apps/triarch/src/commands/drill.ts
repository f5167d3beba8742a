// `triarch drill list` and `triarch drill run`.
import { appendFile, writeFile } from "node:fs/promises";
import { parseDurationMs, systemClock } from "@triarch/base";
import { openAdminAccess } from "@triarch/data-dir";
import {
  evaluate,
  localMachine,
  readThresholds,
  recoveryDrills,
  remoteMachines,
  renderDrillPage,
  renderJUnit,
  renderSummary,
  renderTerminal,
  runDrill,
  runRecoveryDrill,
  scenarios,
  type DrillReport,
} from "@triarch/drill";
import { messageOf, OperationError, renderTable } from "@triarch/operation";
import { terminalProgress } from "../output/progress.ts";

export interface DrillOptions {
  readonly dataDir: string;
  readonly output?: "json";
  readonly report?: string;
  readonly junit?: string;
  readonly thresholds?: string;
  readonly yes?: true;
  readonly hold: string;
}

const drills = [...scenarios, ...recoveryDrills];

export function drillListCommand(): number {
  console.log(
    renderTable(
      ["DRILL", "WHAT IT DOES", "NEEDS"],
      drills.map(({ name, description, needs }) => [name, description, needs.join(", ")]),
    ),
  );
  return 0;
}

/** @returns 0 if a drill passed and none failed, otherwise 1 */
export async function drillRunCommand(name: string, options: DrillOptions, signal: AbortSignal): Promise<number> {
  const chosen = drills.filter((scenario) => name === "all" || scenario.name === name);
  if (chosen.length === 0)
    throw new OperationError("usage", `there is no drill "${name}"`, { remedy: "see `triarch drill list`" });
  const holdMs = parseDurationMs(options.hold) ?? Infinity;
  if (holdMs > 120_000)
    throw new OperationError("usage", `--hold ${options.hold}: use a duration of at most 2m, such as 30s`);
  const limits =
    options.thresholds === undefined
      ? {}
      : await readThresholds(
          options.thresholds,
          drills.map((scenario) => scenario.name),
        );
  const access = await openAdminAccess(options.dataDir);
  const isLocal = access.directory.kind === "local";
  const machines = isLocal ? localMachine(access.directory.paths) : await remoteMachines(access);
  const disrupts = chosen.some((drill) => "run" in drill);
  if (disrupts) await machines.state(); // fails if the cluster is not running or does not allow faults
  if (disrupts && !isLocal && options.yes !== true)
    throw new OperationError(
      "usage",
      `this drill disrupts the cluster of ${access.servers.map((server) => server.name).join(", ")}`,
      { remedy: "confirm with --yes" },
    );
  for (const file of [options.report, options.junit]) if (file !== undefined) await checkWritable(file);

  const engine = { access, machines, holdMs, signal, clock: systemClock, progress: terminalProgress() };
  const reports: DrillReport[] = [];
  for (const scenario of chosen) {
    const thresholds = { ...limits["default"], ...limits[scenario.name] };
    const report =
      "run" in scenario
        ? evaluate(scenario, await runDrill(scenario, engine), thresholds)
        : await runRecoveryDrill(scenario, access, thresholds, engine);
    reports.push(report);
    if (options.report !== undefined) await writeFile(options.report, renderDrillPage(reports));
    if (options.junit !== undefined) await writeFile(options.junit, renderJUnit(reports));
    if (options.output !== "json") console.log(renderTerminal(report));
    if (signal.aborted) break;
  }
  if (options.output === "json") console.log(JSON.stringify(name === "all" ? reports : reports[0], undefined, 2));
  else if (name === "all") console.log(renderSummary(reports));
  const results = reports.map((report) => report.result);
  return results.includes("passed") && !results.includes("failed") && !signal.aborted ? 0 : 1;
}

async function checkWritable(file: string): Promise<void> {
  await appendFile(file, "").catch((cause: unknown) => {
    throw new OperationError("unwritable", `cannot write the report: ${messageOf(cause)}`, {
      remedy: "choose another path; no fault was injected",
      cause,
    });
  });
}
