// `drill schedule` and `drill unschedule`.
import { openCluster, type ClusterTarget } from "@triarch/cluster-api";
import { nextDrillWindow } from "@triarch/host";
import { usageError } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { writeSchedule } from "./history.ts";
import { remoteMachines } from "./remote-machines.ts";
import { allDrills, requireDrill } from "./run-drills.ts";
import { readThresholds } from "./thresholds.ts";

export interface ScheduleRequest extends ClusterTarget {
  readonly cron: string;
  readonly window: string;
  readonly timeZone?: string;
  /** A file of limits, which is read now. */
  readonly thresholds?: string;
  /** Confirms faults on an installed cluster. */
  readonly yes?: true;
}

/** @returns when the next window opens */
export async function scheduleDrill(name: string, request: ScheduleRequest): Promise<number> {
  const drill = requireDrill(name);
  const names = allDrills.map((known) => known.name);
  const limits = request.thresholds === undefined ? {} : await readThresholds(request.thresholds, names);
  const thresholds = { ...limits["default"], ...limits[name] };
  const schedule = { schedule: request.cron, window: request.window, timeZone: request.timeZone, thresholds };
  const nextMs = await nextDrillWindow(schedule);
  if (nextMs === undefined) throw usageError(`the schedule "${request.cron}" never occurs`, "check its day and month");
  const access = await openCluster(request, { platform: systemPlatform });
  if ("run" in drill && access.directory?.kind !== "local") {
    await (await remoteMachines(access)).state(); // fails if a server does not allow faults
    if (request.yes !== true)
      throw usageError("this drill will disrupt the cluster in each window", "confirm with --yes");
  }
  await writeSchedule(access, name, schedule);
  return nextMs;
}

export async function unscheduleDrill(name: string, target: ClusterTarget): Promise<void> {
  await writeSchedule(await openCluster(target, { platform: systemPlatform }), requireDrill(name).name, undefined);
}
