import type { DrillSchedule } from "../drill-object.ts";

/** The cron parser is loaded only here and for a scheduled drill. @throws OperationError "usage" */
export async function nextDrillWindow(schedule: DrillSchedule): Promise<number | undefined> {
  const { drillWindow } = await import("./drill-window.ts");
  const nowMs = Date.now();
  return drillWindow(schedule, { sinceMs: nowMs, nowMs }).nextMs;
}
