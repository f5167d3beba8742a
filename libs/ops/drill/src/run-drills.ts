// Selects drills, validates the request, and runs them in order.
import { expectFailures } from "@triarch/admin";
import { openCluster, type ClusterTarget } from "@triarch/cluster-api";
import { parseDurationMs, systemClock } from "@triarch/base";
import { messageOf, OperationError, type Progress } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { defaultDeadlineMs, runDrill, type EngineOptions } from "./engine.ts";
import { evaluate } from "./evaluate.ts";
import { readDrills, recordDrill, recordOf } from "./history.ts";
import { localMachine } from "./machines.ts";
import { readPlan } from "./plan-file.ts";
import { planScenario } from "./plan-scenario.ts";
import { pointInTimeDrill, runPointInTimeDrill } from "./point-in-time-drill.ts";
import { recoveryDrills, runRecoveryDrill } from "./recovery-drills.ts";
import { remoteMachines } from "./remote-machines.ts";
import { figureLabels, type DrillReport } from "./report.ts";
import { scenarios } from "./scenarios.ts";
import { readThresholds } from "./thresholds.ts";

export interface DrillRequest extends ClusterTarget {
  /** A file of limits. */
  readonly thresholds?: string;
  /** Confirms faults on an installed cluster. */
  readonly yes?: true;
  /** The minimum duration of a fault, such as 3s. */
  readonly hold: string;
  /** Decrypts the backups, for `point-in-time-restore`. */
  readonly keyFile?: string;
  /** A file with the user's own steps and probes, which runs instead of a named drill. */
  readonly plan?: string;
  /** When the maintenance window opened, if the cluster itself runs the drill. Its Drill object has the limits. */
  readonly scheduled?: string;
}

export interface DrillContext extends Pick<EngineOptions, "observe"> {
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

export const allDrills = [...scenarios, ...recoveryDrills, pointInTimeDrill];

/** @throws OperationError "usage" */
export function requireDrill(name: string): (typeof allDrills)[number] {
  const drill = allDrills.find((candidate) => candidate.name === name);
  if (drill !== undefined) return drill;
  throw new OperationError("usage", `there is no drill "${name}"`, { remedy: "see `triarch drill list`" });
}

async function chooseDrills(name: string, planFile: string | undefined): Promise<typeof allDrills> {
  if (planFile === undefined)
    return name === "all" ? allDrills.filter((drill) => !("onlyByName" in drill)) : [requireDrill(name)];
  const plan = await readPlan(planFile);
  if ([...allDrills.map((drill) => drill.name), "all", "default"].includes(plan.name))
    throw new OperationError("usage", `${planFile}: the name ${plan.name} is taken`, { remedy: "choose another" });
  return [planScenario(plan)];
}

/**
 * @param name a drill, or `all`
 * @returns the reports. No fault is injected until they are iterated.
 */
export async function prepareDrills(
  name: string,
  options: DrillRequest,
  { progress, signal, observe }: DrillContext,
): Promise<AsyncIterable<DrillReport>> {
  const chosen = await chooseDrills(name, options.plan);
  const holdMs = parseDurationMs(options.hold) ?? Infinity;
  if (holdMs > 120_000)
    throw new OperationError("usage", `--hold ${options.hold}: use a duration of at most 2m, such as 30s`);
  const limits =
    options.thresholds === undefined
      ? {}
      : await readThresholds(
          options.thresholds,
          [...allDrills, ...chosen].map((scenario) => scenario.name),
        );
  const access = await openCluster(options, { platform: systemPlatform });
  const { directory } = access;
  const machines = directory?.kind === "local" ? localMachine(directory.paths, progress) : await remoteMachines(access);
  const disrupts = chosen.some((drill) => "run" in drill);
  if (disrupts) await machines.state(); // fails if the cluster is not running or does not allow faults
  if (disrupts && machines.mayServeUsers && options.yes !== true)
    throw new OperationError(
      "usage",
      `this drill disrupts the cluster of ${access.servers.map((server) => server.name).join(", ")}`,
      { remedy: "confirm with --yes" },
    );
  const engine = { access, machines, holdMs, signal, clock: systemClock, progress, observe };
  const drills = options.scheduled === undefined ? [] : await readDrills(access);
  const stored = drills.find(({ metadata }) => metadata.name === name)?.spec?.thresholds ?? {};
  const unknown = Object.keys(stored).find((figure) => !(figure in figureLabels));
  if (unknown !== undefined) throw new OperationError("usage", `spec.thresholds.${unknown} is not a figure of a drill`);
  const run = async (drill: (typeof allDrills)[number]): Promise<DrillReport> => {
    const thresholds = { ...stored, ...limits["default"], ...limits[drill.name] };
    if ("run" in drill) {
      await expectFailures(access, drill.deadlineMs ?? defaultDeadlineMs);
      const evidence = await runDrill(drill, engine);
      await expectFailures(access, 0);
      return evaluate(drill, evidence, thresholds);
    }
    if ("masters" in drill) return runRecoveryDrill(drill, access, thresholds, engine);
    return runPointInTimeDrill(access, thresholds, { ...engine, keyFile: options.keyFile });
  };
  return {
    async *[Symbol.asyncIterator]() {
      for (const drill of chosen) {
        const report = await run(drill);
        // A run that was interrupted or skipped by hand says nothing about the cluster.
        if (options.scheduled !== undefined || (!signal.aborted && report.result !== "skipped")) {
          await recordDrill(access, drill.name, recordOf(report, options.scheduled)).catch((error: unknown) =>
            progress.note(`the result is not in the cluster's history: ${messageOf(error)}`),
          );
        }
        yield report;
        if (signal.aborted) return;
      }
    },
  };
}
