// Parses cron schedules as Kubernetes does: five fields with names of months and weekdays, ranges and steps, or a
// descriptor such as `@daily`. This module only parses. The caller computes when a schedule is next due.
import { parseGoDurationNanos } from "@triarch/base";
import { isTimeZone } from "./time-zone.ts";

export interface CronFields {
  readonly kind: "fields";
  readonly minutes: CronField;
  readonly hours: CronField;
  readonly daysOfMonth: CronField;
  readonly months: CronField;
  readonly daysOfWeek: CronField;
}

export interface CronField {
  /** In ascending order. */
  readonly values: readonly number[];
  /** True for `*`. If one of the two day fields is `*`, only the other one applies. */
  readonly any: boolean;
}

export type CronSchedule = (CronFields | { readonly kind: "every"; readonly seconds: number }) & {
  /** From a prefix `TZ=` or `CRON_TZ=`. */
  readonly timeZone?: string;
};

/** The schedule is invalid. The message matches the one that Kubernetes reports. */
export class CronError extends Error {
  override readonly name = "CronError";
}

interface Bounds {
  readonly min: number;
  readonly max: number;
  /** The names of the values, starting at `min`. */
  readonly names?: readonly string[];
}

const minutes: Bounds = { min: 0, max: 59 };
const hours: Bounds = { min: 0, max: 23 };
const daysOfMonth: Bounds = { min: 1, max: 31 };
const months: Bounds = { min: 1, max: 12, names: "jan feb mar apr may jun jul aug sep oct nov dec".split(" ") };
const daysOfWeek: Bounds = { min: 0, max: 6, names: "sun mon tue wed thu fri sat".split(" ") };

const words: Readonly<Record<string, string>> = {
  "@yearly": "0 0 1 1 *",
  "@annually": "0 0 1 1 *",
  "@monthly": "0 0 1 * *",
  "@weekly": "0 0 * * 0",
  "@daily": "0 0 * * *",
  "@midnight": "0 0 * * *",
  "@hourly": "0 * * * *",
};

/** @throws CronError */
export function parseCronSchedule(text: string): CronSchedule {
  if (text === "") throw new CronError("empty spec string");
  const [, timeZone, rest = text] = /^(?:CRON_)?TZ=(\S*)\s*(.*)$/s.exec(text) ?? [];
  const schedule = rest.startsWith("@") ? parseWord(rest) : parseFields(rest);
  if (timeZone === undefined) return schedule;
  if (!["", "Local"].includes(timeZone) && !isTimeZone(timeZone)) {
    throw new CronError(`provided bad location ${timeZone}: unknown time zone ${timeZone}`);
  }
  return { ...schedule, timeZone };
}

/** Returns Go's message for a string that is not a duration. */
function durationProblem(text: string): string {
  const unit = /^[+-]?(?:(?:\d+\.?\d*|\.\d+)(?:ns|[uµμ]s|ms|[smh])(?=[\d.]))*(?:\d+\.?\d*|\.\d+)([^\d.]*)/.exec(
    text,
  )?.[1];
  const quoted = JSON.stringify(text);
  if (unit === undefined || /^(?:ns|[uµμ]s|ms|[smh])$/.test(unit)) return `invalid duration ${quoted}`;
  return `${unit === "" ? "missing unit" : `unknown unit ${JSON.stringify(unit)}`} in duration ${quoted}`;
}

function parseWord(text: string): CronSchedule {
  const fields = Object.hasOwn(words, text) ? words[text] : undefined;
  if (fields !== undefined) return parseFields(fields);
  const every = "@every ";
  if (!text.startsWith(every)) throw new CronError(`unrecognized descriptor: ${text}`);
  const seconds = durationSeconds(text.slice(every.length));
  if (seconds === undefined)
    throw new CronError(`failed to parse duration ${text}: time: ${durationProblem(text.slice(every.length))}`);
  return { kind: "every", seconds: Math.max(1, Math.floor(seconds)) };
}

/** Parses a Go duration, such as `1h30m` or `1.5s`. */
function durationSeconds(text: string): number | undefined {
  const nanos = parseGoDurationNanos(text);
  return nanos === undefined ? undefined : Number(nanos) / 1e9;
}

function parseFields(text: string): CronFields {
  const fields = text.split(/\s+/).filter((field) => field !== "");
  if (fields.length !== 5)
    throw new CronError(`expected exactly 5 fields, found ${fields.length}: [${fields.join(" ")}]`);
  const [minute = "", hour = "", day = "", month = "", weekday = ""] = fields;
  return {
    kind: "fields",
    minutes: parseField(minute, minutes),
    hours: parseField(hour, hours),
    daysOfMonth: parseField(day, daysOfMonth),
    months: parseField(month, months),
    daysOfWeek: parseField(weekday, daysOfWeek),
  };
}

function parseField(text: string, bounds: Bounds): CronField {
  const values = new Set<number>();
  let any = false;
  for (const range of text.split(",").filter((part) => part !== "")) {
    const { first, last, step, star } = parseRange(range, bounds);
    for (let value = first; value <= last; value += step) values.add(value);
    any ||= star;
  }
  return { values: [...values].sort((left, right) => left - right), any };
}

interface Range {
  readonly first: number;
  readonly last: number;
  readonly step: number;
  readonly star: boolean;
}

/** Parses `*`, `5` or `1-5`, each with an optional `/step`. `5/10` runs from 5 to the largest value. */
function parseRange(text: string, bounds: Bounds): Range {
  const [span = "", stepText, ...moreSteps] = text.split("/");
  const [low = "", high, ...more] = span.split("-");
  const star = low === "*" || low === "?";
  const first = star ? bounds.min : valueOf(low, bounds);
  let last = star ? bounds.max : high === undefined ? first : valueOf(high, bounds);
  if (!star && more.length > 0) throw new CronError(`too many hyphens: ${text}`);
  if (moreSteps.length > 0) throw new CronError(`too many slashes: ${text}`);
  const step = stepText === undefined ? 1 : numberOf(stepText);
  if (stepText !== undefined && high === undefined) last = bounds.max;
  if (first < bounds.min) {
    throw new CronError(`beginning of range (${first}) below minimum (${bounds.min}): ${text}`);
  }
  if (last > bounds.max) throw new CronError(`end of range (${last}) above maximum (${bounds.max}): ${text}`);
  if (first > last) throw new CronError(`beginning of range (${first}) beyond end of range (${last}): ${text}`);
  if (step === 0) throw new CronError(`step of range should be a positive number: ${text}`);
  return { first, last, step, star: star && step === 1 };
}

function valueOf(text: string, { min, names = [] }: Bounds): number {
  const index = names.indexOf(text.toLowerCase());
  return index < 0 ? numberOf(text) : min + index;
}

function numberOf(text: string): number {
  if (!/^[+-]?\d{1,15}$/.test(text)) {
    throw new CronError(
      `failed to parse int from ${text}: strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`,
    );
  }
  const value = Number(text);
  if (value < 0) throw new CronError(`negative number (${value}) not allowed: ${text}`);
  return value;
}
