// The policy as `spec.backup` of the Cluster object: the same values, with durations as people write them.
import { parseDurationMs } from "@triarch/base";
import type { S3Location } from "../io/s3-location.ts";
import { checkSchedule, intervalMsDefault, keepCountDefault, type BackupPolicy } from "./schedule.ts";

export interface BackupSpec {
  readonly every?: string | undefined;
  readonly continuous?: boolean | undefined;
  readonly stopped?: boolean | undefined;
  readonly directory?: string | undefined;
  readonly compress?: boolean | undefined;
  readonly keep?: number | undefined;
  readonly keepAge?: string | undefined;
  readonly keepHourly?: number | undefined;
  readonly keepDaily?: number | undefined;
  readonly keepWeekly?: number | undefined;
  readonly recipients?: readonly string[] | undefined;
  readonly keyFile?: string | undefined;
  readonly s3?: S3Location | undefined;
  readonly volumes?: boolean | undefined;
  readonly drillEvery?: string | undefined;
  readonly drillKeyFile?: string | undefined;
}

/** Has no undefined fields. @param policy undefined is a stopped policy without values */
export function specOfPolicy(policy: BackupPolicy | undefined): BackupSpec {
  if (policy === undefined) return { stopped: true };
  const { continuous, stopped, keepHourly, keepDaily, keepWeekly, recipients, keyFile, s3, drill } = policy;
  const spec: BackupSpec = {
    every: exactDuration(policy.intervalMs),
    continuous,
    stopped: stopped === true || undefined,
    directory: policy.usesDataDirectory === true ? undefined : policy.directory,
    compress: policy.compress === true,
    keep: policy.keepCount,
    keepAge: policy.keepAgeMs === undefined ? undefined : exactDuration(policy.keepAgeMs),
    keepHourly,
    keepDaily,
    keepWeekly,
    recipients,
    keyFile,
    s3,
    volumes: policy.volumes,
    drillEvery: drill && exactDuration(drill.intervalMs),
    drillKeyFile: drill?.keyFile,
  };
  return withoutUndefined(spec);
}

/** @param defaultDirectory the `snapshots` folder of a server. @throws RangeError | BackupError */
export function policyOfSpec(spec: BackupSpec, defaultDirectory: string): BackupPolicy {
  const { continuous, stopped, keepHourly, keepDaily, keepWeekly, recipients, keyFile, s3 } = spec;
  const drillIntervalMs = durationOf(spec.drillEvery, "drillEvery");
  if (drillIntervalMs === undefined && spec.drillKeyFile !== undefined)
    throw new RangeError("snapshot schedule: a drill's key file needs an interval for the drill");
  const policy: BackupPolicy = {
    intervalMs: durationOf(spec.every, "every") ?? intervalMsDefault,
    directory: spec.directory ?? defaultDirectory,
    usesDataDirectory: spec.directory === undefined || undefined,
    keepCount: spec.keep ?? keepCountDefault,
    keepAgeMs: durationOf(spec.keepAge, "keepAge"),
    keepHourly,
    keepDaily,
    keepWeekly,
    compress: spec.compress ?? true,
    continuous,
    stopped: stopped === true || undefined,
    recipients,
    keyFile,
    s3,
    volumes: spec.volumes,
    drill: drillIntervalMs === undefined ? undefined : { intervalMs: drillIntervalMs, keyFile: spec.drillKeyFile },
  };
  return checkSchedule(withoutUndefined(policy));
}

function withoutUndefined<T extends object>(value: T): T {
  return JSON.parse(JSON.stringify(value)) as T;
}

function durationOf(text: string | undefined, field: string): number | undefined {
  if (text === undefined) return undefined;
  const ms = parseDurationMs(text);
  if (ms === undefined) throw new RangeError(`${field} "${text}" is not a duration such as 30m, 6h or 7d`);
  return ms;
}

const units = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1_000],
] as const;

function exactDuration(ms: number): string {
  const [name, unitMs] = units.find(([, size]) => ms % size === 0) ?? ["ms", 1];
  return `${ms / unitMs}${name}`;
}
