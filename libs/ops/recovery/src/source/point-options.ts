// The flags that name a point in an archive: --to-time, --to-revision and --latest.
/// <reference lib="esnext.temporal" />
import type { RestoreTarget } from "@triarch/backups";
import { parseDurationMs } from "@triarch/base";
import { usageError } from "@triarch/reporting";
import type { WithPlatform } from "@triarch/platform";
import { splitTime } from "./time-formats.ts";

export interface PointOptions {
  readonly toTime?: string | undefined;
  readonly toRevision?: number | undefined;
  readonly latest?: boolean | undefined;
  /** Selects among several clusters that share a directory or a prefix. */
  readonly cluster?: string | undefined;
  /** Selects among histories of that cluster that overlap. */
  readonly history?: string | undefined;
}

export interface Now {
  readonly nowMs: number;
  /** An IANA name, for times without a zone. */
  readonly zone: string;
}

export interface ParsedTime {
  readonly atMs: number;
  /** How the input was understood, unless it had a zone of its own. */
  readonly assumption?: string;
}

/** Clocks of different machines may differ by this much. */
const futureMsMax = 60_000;
const unitWords = /\s*(?:(s)ec(?:ond)?|(m)in(?:ute)?|(h)(?:ou)?r|(d)ay|(w)eek)s?\b/g;

export function systemNow({ platform }: WithPlatform): Now {
  return { nowMs: platform.clock.nowMs(), zone: Temporal.Now.timeZoneId() };
}

export function namesPoint({ toTime, toRevision, latest }: PointOptions): boolean {
  return toTime !== undefined || toRevision !== undefined || latest === true;
}

/** @throws OperationError "usage" */
export function targetOf(options: PointOptions, now: Now, note: (text: string) => void): RestoreTarget {
  const { toTime, toRevision, latest } = options;
  if ([toTime, toRevision, latest || undefined].filter((value) => value !== undefined).length !== 1)
    throw usageError("a directory or a bucket prefix needs one point", "pass --latest, --to-time or --to-revision");
  if (toRevision !== undefined) return { kind: "revision", revision: toRevision };
  if (toTime === undefined) return { kind: "latest" };
  const { atMs, assumption } = parseTime(toTime, now);
  if (assumption !== undefined) note(assumption);
  return { kind: "time", atMs };
}

/** Accepts the formats of time-formats.ts, Unix seconds and "10m ago". @throws OperationError "usage" */
export function parseTime(input: string, now: Now, futureRemedy = "check the time zone, or use --latest"): ParsedTime {
  const parsed = interpret(input.trim(), now);
  if (parsed.atMs <= now.nowMs + futureMsMax) return parsed;
  throw usageError(`${new Date(parsed.atMs).toISOString()} is in the future`, futureRemedy);
}

function interpret(text: string, { nowMs, zone }: Now): ParsedTime {
  const invalid = usageError(
    `${JSON.stringify(text)} is not a valid time`,
    'write it like 2026-12-26T14:03:00Z, "2026-12-26 14:03", 14:03 or "10m ago"',
  );
  if (/ ago$/i.test(text)) {
    const atMs = Math.floor(nowMs - spokenDurationMs(text.slice(0, -4)));
    if (!(atMs >= 0)) throw invalid;
    return { atMs, assumption: `"${text}" is ${new Date(atMs).toISOString()}` };
  }
  if (/^@?\d{10}(\.\d+)?$/.test(text)) {
    const [seconds, fraction = ""] = text.replace("@", "").split(".");
    const atMs = Number(`${seconds}${fraction.padEnd(3, "0").slice(0, 3)}`);
    return { atMs, assumption: `"${text}" is taken as Unix seconds: ${new Date(atMs).toISOString()}` };
  }
  const parts = splitTime(text);
  if (parts === undefined) throw invalid;
  const { date, time, offset, dayOfWeek } = parts;
  let plain: Temporal.PlainDateTime;
  try {
    const today = Temporal.Instant.fromEpochMilliseconds(nowMs)
      .toZonedDateTimeISO(offset ?? zone)
      .toPlainDate();
    plain = Temporal.PlainDateTime.from(`${date ?? today.toString()}T${time}`);
  } catch {
    throw invalid;
  }
  if (dayOfWeek !== undefined && dayOfWeek !== plain.dayOfWeek)
    throw usageError(`the weekday in "${text}" does not match its date`, "correct the date, or omit the weekday");
  if (offset !== undefined) return { atMs: plain.toZonedDateTime(offset).epochMilliseconds };
  try {
    const zoned = plain.toZonedDateTime(zone, { disambiguation: "reject" });
    const atMs = zoned.epochMilliseconds;
    return {
      atMs,
      assumption: `"${text}" has no zone; assuming ${zone} (${zoned.offset}): ${new Date(atMs).toISOString()}`,
    };
  } catch {
    throw usageError(`the clocks of ${zone} change around "${text}"`, "add the offset, such as +01:00");
  }
}

/** "1h30m" or "1 week 2 days". @returns NaN if it is malformed */
function spokenDurationMs(input: string): number {
  const compact = input
    .toLowerCase()
    .replaceAll(unitWords, "$1$2$3$4$5")
    // A space between digits stays, so that "1 5m" is not read as 15m.
    .replaceAll(/(?<=[a-z]) +| +(?=[a-z])/g, "")
    .replace(/^(\d+)w/, (_, weeks: string) => `${Number(weeks) * 7}d`);
  return parseDurationMs(compact) ?? NaN;
}
