import { systemClock, type Clock } from "@triarch/base";
import type { DrillSchedule } from "@triarch/cluster-api";

/** The cron parser is loaded only here and for a scheduled drill. @throws OperationError "usage" */
export async function nextDrillWindow(
  schedule: DrillSchedule,
  clock: Clock = systemClock,
): Promise<number | undefined> {
  const { drillWindow } = await import("./drill-window.ts");
  const nowMs = clock.nowMs();
  return drillWindow(schedule, { sinceMs: nowMs, nowMs }).nextMs;
}
