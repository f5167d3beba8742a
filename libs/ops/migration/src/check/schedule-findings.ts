// A CronJob without a zone ran in the old controller's, and runs in UTC here. No object names the old zone, so the time
// of the last run is the evidence that it was another.
import { CronError, type CronSchedule, parseCronSchedule } from "@triarch/api";
import { type CronJob, typed } from "@triarch/apimachinery";
import type { SourceObject } from "../source-object.ts";
import { needsChange, type Remark, unchanged } from "./findings.ts";

export function scheduleRemarks({ object }: SourceObject): Remark[] {
  const { spec, status } = typed<CronJob>(object);
  const schedule = spec?.timeZone === undefined ? scheduleOf(spec?.schedule ?? "") : undefined;
  if (schedule?.kind !== "fields" || !["", "Local"].includes(schedule.timeZone ?? "")) return [];
  const { minutes, hours, daysOfMonth, months, daysOfWeek } = schedule;
  const [, hour, minute] = /T(\d\d):(\d\d):[\d.]+Z$/.exec(status?.lastScheduleTime ?? "") ?? [];
  const remedy = "set `timeZone` to the old servers' zone";
  if (hour !== undefined && !(hours.values.includes(Number(hour)) && minutes.values.includes(Number(minute))))
    return [needsChange(`it last ran at ${hour}:${minute} UTC, which its schedule in UTC does not include; ${remedy}`)];
  const isHourly = [hours, daysOfMonth, months, daysOfWeek].every(({ any }) => any);
  return isHourly ? [] : [unchanged(`its schedule is in UTC here; if it was not, ${remedy}`)];
}

/** The API's validation reports an invalid one. */
function scheduleOf(schedule: string): CronSchedule | undefined {
  try {
    return parseCronSchedule(schedule);
  } catch (error) {
    if (error instanceof CronError) return undefined;
    throw error;
  }
}
