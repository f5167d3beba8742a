// The backup policy as the servers follow it. It is one key of the store, so every member knows it.
import { parseUntrustedJson, utf8, utf8Text } from "@triarch/base";
import { parseS3Location, type S3Location } from "../io/s3-location.ts";
import type { Protection } from "../io/protection.ts";

export interface Retention {
  /** The newest snapshots that stay; at least 1. Changes are kept back to the oldest of them. */
  readonly keepCount: number;
  /** Limits `keepCount` by age. The newest snapshot always stays. */
  readonly keepAgeMs?: number | undefined;
  /** In addition, the last snapshot of this many hours, days and weeks (UTC). */
  readonly keepHourly?: number | undefined;
  readonly keepDaily?: number | undefined;
  readonly keepWeekly?: number | undefined;
}

export interface SnapshotSchedule extends Retention, Protection {
  readonly intervalMs: number;
  /** Absolute, on each server. */
  readonly directory: string;
  /** Each server uses the `snapshots` folder of its own data directory in place of `directory`. */
  readonly usesDataDirectory?: boolean | undefined;
  /** Snapshots are compressed with gzip, before any encryption. */
  readonly compress?: boolean | undefined;
  /** Backups are also uploaded here, with the same retention. */
  readonly s3?: S3Location | undefined;
  /** Whether changes are archived between snapshots. Absent: only to the directory, and only on a server. */
  readonly continuous?: boolean | undefined;
  /** Whether the files of local-path volumes are saved. Absent: the operator has not decided. */
  readonly volumes?: boolean | undefined;
  /** The schedule of the drill `point-in-time-restore`. `keyFile` is the private key, on each server. */
  readonly drill?: { readonly intervalMs: number; readonly keyFile?: string | undefined } | undefined;
}

/** A stopped policy keeps its values, so that resuming it does not drop the key or the bucket. */
export interface BackupPolicy extends SnapshotSchedule {
  readonly stopped?: boolean | undefined;
}

const intervalMsMin = 10_000;
export const keepCountDefault = 24;
export const intervalMsDefault = 6 * 3_600_000;

/** @throws RangeError | BackupError that names the invalid value */
export function checkSchedule<Schedule extends SnapshotSchedule>(schedule: Schedule): Schedule {
  const { intervalMs, directory, keepCount, keepAgeMs, keyFile, recipients = [], s3, drill } = schedule;
  const require = (isValid: boolean, rule: string): void => {
    if (!isValid) throw new RangeError(`snapshot schedule: ${rule}`);
  };
  const isAtLeast = (value: number | undefined, min: number): boolean =>
    value === undefined || (Number.isSafeInteger(value) && value >= min);
  require(isAtLeast(intervalMs ?? 0, intervalMsMin), `the interval must be at least ${intervalMsMin / 1000} s`);
  require(typeof directory === "string" && directory.startsWith("/"), "the directory must be an absolute path");
  require(isAtLeast(keepCount ?? 0, 1), "at least one snapshot must be kept");
  require(isAtLeast(keepAgeMs, intervalMs), "snapshots must be kept for at least one interval");
  for (const count of [schedule.keepHourly, schedule.keepDaily, schedule.keepWeekly])
    require(isAtLeast(count, 0), "the hours, days and weeks to keep must be whole numbers");
  for (const file of [keyFile, s3?.credentialsFile, s3?.caFile, drill?.keyFile])
    require(file === undefined || file.startsWith("/"), `${file} must be an absolute path`);
  require(keyFile === undefined || recipients.length === 0, "use either a hexadecimal key or age recipients");
  require(recipients.every((recipient) =>
    recipient.startsWith("age1"),
  ), "a recipient must be a public key of age (age1...)");
  require(isAtLeast(drill?.intervalMs, intervalMsMin), `drills must be at least ${intervalMsMin / 1000} s apart`);
  require(drill === undefined ||
    drill.keyFile !== undefined ||
    recipients.length ===
      0, "a scheduled drill needs the private key on the servers (--drill-key-file); without it, schedule `triarch drill run` on the machine that has the key");
  if (s3 !== undefined) parseS3Location(s3);
  return schedule;
}

/** `undefined` means stopped, which also overrides a configured schedule. */
export function encodeSchedule(schedule: BackupPolicy | undefined): Uint8Array {
  return utf8(JSON.stringify(schedule ?? { stopped: true }));
}

/** @returns undefined if it is stopped. @throws RangeError | SyntaxError */
export function decodeSchedule(value: Uint8Array): SnapshotSchedule | undefined {
  const policy = decodePolicy(value);
  return policy?.stopped === true ? undefined : policy;
}

/** @returns undefined if it is stopped and has no values. @throws RangeError | SyntaxError */
export function decodePolicy(value: Uint8Array): BackupPolicy | undefined {
  const parsed = parseUntrustedJson(utf8Text(value)) as BackupPolicy;
  return parsed.stopped === true && parsed.intervalMs === undefined ? undefined : checkSchedule(parsed);
}

/** Where changes are archived. @param isServer false for a local cluster and for a server without a supervisor */
export function continuousTargets({ continuous, s3 }: SnapshotSchedule, isServer: boolean) {
  return { directory: continuous ?? isServer, bucket: continuous === true && s3 !== undefined };
}
