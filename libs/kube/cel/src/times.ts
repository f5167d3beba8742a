// Timestamps and durations in nanoseconds: parsing and formatting as in CEL and Go, and calendar fields in a time zone.
import { lookupTable, parseGoDurationNanos } from "@triarch/base";
import { dateOf, daysFromEpoch, memoized, parseTime, timeText } from "@triarch/apimachinery";
import { step } from "./steps.ts";
import { type CelValue, failed } from "./values.ts";

type Timestamp = Extract<CelValue, { readonly kind: "timestamp" }>;
type Duration = Extract<CelValue, { readonly kind: "duration" }>;

const second = 1_000_000_000n;
const secondsOfDay = 86_400n;
const durationMax = 2n ** 63n;
/** 0001-01-01 and 9999-12-31. */
const secondsMin = -62_135_596_800n;
const secondsMax = 253_402_300_799n;

export function timestamp(nanos: bigint): CelValue {
  const seconds = floorDivide(nanos, second);
  return seconds < secondsMin || seconds > secondsMax ? failed("timestamp overflow") : { kind: "timestamp", nanos };
}

export function duration(nanos: bigint): CelValue {
  return nanos >= durationMax || nanos < -durationMax ? failed("duration overflow") : { kind: "duration", nanos };
}

/** Parses RFC 3339, or a date without a time. */
export function parseTimestamp(text: string): Timestamp | undefined {
  const whole = /^\d{4}-\d\d-\d\d$/.test(text) ? `${text}T00:00:00Z` : text;
  const fraction = /\.(\d+)/.exec(whole)?.[1] ?? "";
  const ms = parseTime(whole.replace(/\.\d+/, ""));
  if (ms === undefined) return undefined;
  return { kind: "timestamp", nanos: BigInt(ms) * 1_000_000n + BigInt(fraction.slice(0, 9).padEnd(9, "0")) };
}

/** Parses Go's notation: `1h30m`, `-1.5s`. */
export function parseDuration(text: string): Duration | undefined {
  const nanos = parseGoDurationNanos(text);
  return nanos === undefined ? undefined : { kind: "duration", nanos };
}

/** Formats a timestamp, such as `2026-01-02T03:04:05.5Z`. */
export function timestampText(nanos: bigint): string {
  const seconds = floorDivide(nanos, second);
  return timeText(Number(seconds) * 1000).replace("Z", `${fractionText(nanos - seconds * second)}Z`);
}

/** Formats a duration, such as `5400s`. */
export function durationText(nanos: bigint): string {
  const size = nanos < 0n ? -nanos : nanos;
  return `${nanos < 0n ? "-" : ""}${size / second}${fractionText(size % second)}s`;
}

function fractionText(nanos: bigint): string {
  return nanos === 0n ? "" : `.${String(nanos).padStart(9, "0").replace(/0+$/, "")}`;
}

export function floorDivide(value: bigint, by: bigint): bigint {
  const quotient = value / by;
  return value % by !== 0n && value < 0n ? quotient - 1n : quotient;
}

const partsOfTime: Readonly<Record<string, (seconds: bigint, nanos: bigint) => number>> = lookupTable({
  getFullYear: (seconds) => dayOf(seconds).year,
  getMonth: (seconds) => dayOf(seconds).month - 1,
  getDate: (seconds) => dayOf(seconds).day,
  getDayOfMonth: (seconds) => dayOf(seconds).day - 1,
  getDayOfYear: (seconds) => Number(floorDivide(seconds, secondsOfDay)) - daysFromEpoch(dayOf(seconds).year, 1, 1),
  getDayOfWeek: (seconds) => (((Number(floorDivide(seconds, secondsOfDay)) + 4) % 7) + 7) % 7,
  getHours: (seconds) => ofDay(seconds) / 3600,
  getMinutes: (seconds) => (ofDay(seconds) / 60) % 60,
  getSeconds: (seconds) => ofDay(seconds) % 60,
  getMilliseconds: (_, nanos) => Number(nanos / 1_000_000n),
});

function dayOf(seconds: bigint): ReturnType<typeof dateOf> {
  return dateOf(Number(floorDivide(seconds, secondsOfDay)));
}

function ofDay(seconds: bigint): number {
  return Number(seconds - floorDivide(seconds, secondsOfDay) * secondsOfDay);
}

/** Implements `getHours` and similar methods. `zone` is a name or an offset such as `+02:00`. */
export function partOfTime(name: string, { nanos }: Timestamp, zone = "UTC"): CelValue {
  const part = partsOfTime[name];
  const offset = offsetSeconds(zone, nanos);
  if (part === undefined) return failed("no such overload", "noOverload");
  if (offset === undefined) return failed(`unknown time zone ${zone}`);
  const seconds = floorDivide(nanos, second);
  return BigInt(Math.floor(part(seconds + BigInt(offset), nanos - seconds * second)));
}

/** Returns the whole duration in the unit, truncated. `getMilliseconds` returns only the part below one second. */
export function partOfDuration(name: string, { nanos }: Duration): CelValue {
  const sizes: Readonly<Record<string, bigint>> = { getHours: 3600n, getMinutes: 60n, getSeconds: 1n };
  if (name === "getMilliseconds") return (nanos % second) / 1_000_000n;
  const size = Object.hasOwn(sizes, name) ? sizes[name] : undefined;
  return size === undefined ? failed("no such overload", "noOverload") : nanos / (size * second);
}

function offsetSeconds(zone: string, nanos: bigint): number | undefined {
  const fixed = /^([+-]?)(\d{1,2}):(\d\d)$/.exec(zone);
  if (fixed !== null) return (Number(fixed[2]) * 60 + Number(fixed[3])) * (fixed[1] === "-" ? -60 : 60);
  if (zone === "UTC" || zone === "") return 0;
  const format = zoneFormat(zone);
  if (format === null) return undefined;
  step(stepsPerOffset);
  const ms = Number(nanos / 1_000_000n);
  const name = format.formatToParts(ms).find(({ type }) => type === "timeZoneName")?.value ?? "";
  const [, sign = "", hours = "0", minutes = "0", seconds = "0"] = /([+-])(\d\d):(\d\d)(?::(\d\d))?/.exec(name) ?? [];
  return (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds)) * (sign === "-" ? -1 : 1);
}

const stepsPerOffset = 150;
const stepsPerZone = 3_000;
const zonesMax = 64;

/** Returns null for an unknown zone. */
const zoneFormat = memoized(zonesMax, (timeZone) => {
  step(stepsPerZone);
  try {
    return new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" });
  } catch {
    return null;
  }
});
