// Selects drills, validates the request, and runs them in order.
import { parseDurationMs, systemClock } from "@triarch/base";
import { openCluster, type ClusterTarget } from "@triarch/data-dir";
import { OperationError, type Progress } from "@triarch/operation";
import { runDrill } from "./engine.ts";
import { evaluate } from "./evaluate.ts";
import { localMachine } from "./machines.ts";
import { pointInTimeDrill, runPointInTimeDrill } from "./point-in-time-drill.ts";
import { recoveryDrills, runRecoveryDrill } from "./recovery-drills.ts";
import { remoteMachines } from "./remote-machines.ts";
import type { DrillReport } from "./report.ts";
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
}

export const allDrills = [...scenarios, ...recoveryDrills, pointInTimeDrill];

/**
 * @param name a drill, or `all`
 * @returns the reports. No fault is injected until they are iterated.
 */
export async function prepareDrills(
  name: string,
  options: DrillRequest,
  { progress, signal }: { readonly progress: Progress; readonly signal: AbortSignal },
): Promise<AsyncIterable<DrillReport>> {
  const chosen = allDrills.filter((scenario) => name === "all" || scenario.name === name);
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
          allDrills.map((scenario) => scenario.name),
        );
  const access = await openCluster(options);
  const { directory } = access;
  const isLocal = directory?.kind === "local";
  const machines = isLocal ? localMachine(directory.paths, progress) : await remoteMachines(access);
  const disrupts = chosen.some((drill) => "run" in drill);
  if (disrupts) await machines.state(); // fails if the cluster is not running or does not allow faults
  if (disrupts && !isLocal && options.yes !== true)
    throw new OperationError(
      "usage",
      `this drill disrupts the cluster of ${access.servers.map((server) => server.name).join(", ")}`,
      { remedy: "confirm with --yes" },
    );
  const engine = { access, machines, holdMs, signal, clock: systemClock, progress };
  return {
    async *[Symbol.asyncIterator]() {
      for (const scenario of chosen) {
        const thresholds = { ...limits["default"], ...limits[scenario.name] };
        if ("run" in scenario) yield evaluate(scenario, await runDrill(scenario, engine), thresholds);
        else if ("masters" in scenario) yield await runRecoveryDrill(scenario, access, thresholds, engine);
        else yield await runPointInTimeDrill(access, thresholds, { ...engine, keyFile: options.keyFile });
        if (signal.aborted) return;
      }
    },
  };
}
