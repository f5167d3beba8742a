// When a scheduled drill may start. Pure.
import { parseCronSchedule } from "@triarch/api";
import { parseDurationMs } from "@triarch/base";
import type { DrillSchedule } from "@triarch/cluster-api";
import { messageOf, usageError } from "@triarch/reporting";
import { dueTimes } from "@triarch/reconcile";

/** No drill starts in the last minutes of a window, so that its fault is healed before the window closes. */
const marginMs = 5 * 60_000;
const windowMsMin = 10 * 60_000;
const windowMsMax = 24 * 3_600_000;
/** A window that was missed longer ago than this is not reported. */
const lookBackMs = 400 * 86_400_000;

export interface DrillWindow {
  /** The latest window that opened after `sinceMs`, or that is still open. */
  readonly opened: { readonly atMs: number; readonly mayStart: boolean } | undefined;
  readonly nextMs: number | undefined;
}

/** @throws OperationError "usage" if the schedule is invalid */
export function drillWindow(spec: DrillSchedule, { sinceMs, nowMs }: { sinceMs: number; nowMs: number }): DrillWindow {
  const windowMs = parseDurationMs(spec.window ?? "1h") ?? 0;
  if (windowMs < windowMsMin || windowMs > windowMsMax)
    throw usageError(`the window ${JSON.stringify(spec.window)} is invalid`, "use a duration from 10m to 24h");
  const afterMs = Math.max(nowMs - lookBackMs, Math.min(sinceMs, nowMs - windowMs + marginMs));
  const { latestMs, nextMs } = dueTimes(parsed(spec), { afterMs, nowMs });
  const opened =
    latestMs === undefined ? undefined : { atMs: latestMs, mayStart: nowMs < latestMs + windowMs - marginMs };
  return { opened: opened?.mayStart === false && opened.atMs < sinceMs ? undefined : opened, nextMs };
}

function parsed({ schedule, timeZone }: DrillSchedule): ReturnType<typeof parseCronSchedule> {
  try {
    const cron = parseCronSchedule(timeZone === undefined ? schedule : `TZ=${timeZone} ${schedule}`);
    if (cron.kind === "every") throw new Error("@every names no time of day");
    return cron;
  } catch (error) {
    const remedy = 'use five cron fields such as "0 3 * * 0", and a time zone such as Europe/Berlin';
    throw usageError(`the schedule ${JSON.stringify(schedule)} is invalid: ${messageOf(error)}`, remedy);
  }
}
