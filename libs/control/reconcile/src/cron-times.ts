// When a cron schedule is due. The search walks real time and reads the zone's wall clock, which gives Kubernetes'
// behaviour at a change of daylight saving time: a skipped time does not run, and a repeated time runs twice.
import type { CronFields, CronSchedule } from "@triarch/api";

const minuteMs = 60_000;
/** Long enough to reach any 29 February. */
const horizonMs = 8 * 366 * 86_400_000;
const weekdays = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];

/** `latestMs` is the last due time in `(afterMs, nowMs]`, and `nextMs` the first after `nowMs`. */
export interface DueTimes {
  readonly latestMs: number | undefined;
  readonly nextMs: number | undefined;
}

/**
 * The cost does not depend on how many runs were missed.
 * @throws RangeError if the time zone is unknown
 */
export function dueTimes(schedule: CronSchedule, { afterMs, nowMs }: { afterMs: number; nowMs: number }): DueTimes {
  if (schedule.kind === "every") {
    const periodMs = Math.max(1, schedule.seconds) * 1_000;
    const latestMs = afterMs + Math.floor((nowMs - afterMs) / periodMs) * periodMs;
    return { latestMs: latestMs > afterMs ? latestMs : undefined, nextMs: latestMs + periodMs };
  }
  const wallClock = new Intl.DateTimeFormat("en-US", {
    timeZone: schedule.timeZone || "UTC",
    hourCycle: "h23",
    weekday: "short",
    month: "numeric",
    day: "numeric",
    hour: "numeric",
    minute: "numeric",
  });
  const search = (fromMs: number, direction: 1 | -1, spanMs: number): number | undefined => {
    for (let offsetMs = 0; offsetMs < spanMs;) {
      const atMs = fromMs + direction * offsetMs;
      const minutes = minutesToSkip(schedule, wallClock.formatToParts(atMs), direction);
      if (minutes === 0) return atMs;
      offsetMs += minutes * minuteMs;
    }
    return undefined;
  };
  const thisMinuteMs = Math.floor(nowMs / minuteMs) * minuteMs;
  return {
    latestMs: search(thisMinuteMs, -1, Math.min(horizonMs, thisMinuteMs - afterMs)),
    nextMs: search(thisMinuteMs + minuteMs, 1, horizonMs),
  };
}

/** 0 if the time matches; otherwise a step that passes no matching time. */
function minutesToSkip(fields: CronFields, parts: readonly Intl.DateTimeFormatPart[], direction: 1 | -1): number {
  const part = (name: string): string => parts.find(({ type }) => type === name)?.value ?? "";
  const [hour, minute] = [Number(part("hour")), Number(part("minute"))];
  const byDate = fields.daysOfMonth.values.includes(Number(part("day")));
  const byWeekday = fields.daysOfWeek.values.includes(weekdays.indexOf(part("weekday")));
  const day = fields.daysOfMonth.any || fields.daysOfWeek.any ? byDate && byWeekday : byDate || byWeekday;
  const restOfHour = direction === 1 ? 60 - minute : minute + 1;
  if (!day || !fields.months.values.includes(Number(part("month")))) {
    // Stops two hours early, because the day may be that much shorter.
    return restOfHour + 60 * Math.max(0, (direction === 1 ? 23 - hour : hour) - 2);
  }
  if (!fields.hours.values.includes(hour)) return restOfHour;
  return fields.minutes.values.includes(minute) ? 0 : 1;
}
