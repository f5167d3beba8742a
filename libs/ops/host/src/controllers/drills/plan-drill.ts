// Whether a scheduled drill starts now, and the status that says so. Pure.
import { recordWithoutRun, withRecord, type DrillObject } from "@triarch/cluster-api";
import { OperationError } from "@triarch/reporting";
import { drillWindow, type DrillWindow } from "./drill-window.ts";

export interface DrillPlan {
  readonly status: DrillObject["status"];
  /** The window whose drill must be started, once the status is written. */
  readonly window?: string;
}

/** @param now.obstacle why no drill may start at this moment */
export function planDrill(drill: DrillObject, now: { nowMs: number; obstacle: string | undefined }): DrillPlan {
  const { nowMs, obstacle } = now;
  const { spec, status: stored } = drill;
  const idle = { ...stored, nextWindow: undefined, message: undefined };
  if (spec?.schedule === undefined) return { status: idle };
  // A window from before the schedule was first seen was not missed.
  const sinceMs = stored?.nextWindow === undefined ? nowMs : Date.parse(stored.nextWindow) - 1;
  let times: DrillWindow;
  try {
    times = drillWindow({ ...spec, schedule: spec.schedule }, { sinceMs, nowMs });
  } catch (error) {
    if (!(error instanceof OperationError)) throw error;
    return { status: { ...idle, message: `${error.message}; ${error.remedy}` } };
  }
  const { opened, nextMs } = times;
  const waiting = { ...idle, nextWindow: nextMs === undefined ? undefined : new Date(nextMs).toISOString() };
  const window = opened && new Date(opened.atMs).toISOString();
  // Compared for equality, so that a clock that was once ahead does not hold back later windows.
  if (window === undefined || window === stored?.lastWindow) return { status: waiting };
  if (opened?.mayStart !== true) {
    const record = recordWithoutRun(window, "skipped", `the window was missed: ${stored?.message ?? "no server led"}`);
    return { status: withRecord({ ...drill, status: { ...waiting, lastWindow: window } }, record).status };
  }
  if (obstacle !== undefined) return { status: { ...idle, nextWindow: window, message: obstacle } };
  return { status: { ...waiting, lastWindow: window }, window };
}
