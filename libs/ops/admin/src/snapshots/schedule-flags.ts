// Applies the flags of `triarch snapshot schedule` to a policy. A flag that is omitted keeps its value.
import { isAbsolute, resolve } from "node:path";
import type { ClusterTarget } from "@triarch/cluster-api";
import { type BackupSpec, isTransientKeyFile, policyOfSpec, type Protection, protectionOf } from "@triarch/backups";
import { parseDurationMs } from "@triarch/base";
import { usageError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { s3Location, type S3Options } from "@triarch/recovery";

export interface ScheduleOptions extends S3Options, ClusterTarget {
  readonly every?: string;
  readonly continuous?: boolean;
  readonly directory?: string;
  readonly keep?: string;
  readonly keepAge?: string;
  readonly keepHourly?: string;
  readonly keepDaily?: string;
  readonly keepWeekly?: string;
  readonly keyFile?: string;
  readonly recipient?: readonly string[];
  /** False removes the key, and `s3` the bucket. */
  readonly encryption?: boolean;
  readonly s3?: boolean;
  readonly compress?: boolean;
  readonly volumes?: boolean;
  readonly s3Url?: string;
  readonly drillEvery?: string;
  readonly drillKeyFile?: string;
  readonly stop?: boolean;
  readonly resume?: boolean;
}

const s3Flags = ["s3Endpoint", "s3Region", "s3CredentialsFile", "s3CaFile", "s3Addressing"] as const;
const valueFlags = [
  ...(["every", "continuous", "directory", "compress", "keyFile", "recipient", "drillEvery", "drillKeyFile"] as const),
  ...(["keep", "keepAge", "keepHourly", "keepDaily", "keepWeekly", "s3Url", "volumes"] as const),
  ...s3Flags,
];

/** The flags that change a value, as the user typed them. */
export function givenFlags(options: ScheduleOptions): readonly string[] {
  const given = valueFlags.filter((name) => options[name] !== undefined);
  const removals = (["encryption", "s3"] as const)
    .filter((name) => options[name] === false)
    .map((name) => `no-${name}`);
  return [...given, ...removals].map(
    (name) => `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`,
  );
}

/** Validates what needs no cluster. @returns the key that the flags name, if they do. @throws OperationError | BackupError */
export async function readScheduleFlags(platform: Platform, options: ScheduleOptions): Promise<Protection | undefined> {
  const { keyFile, recipient = [], kubeconfig } = options;
  const [flag] = options.resume === true ? ["--resume"] : givenFlags(options);
  if (options.stop === true && flag !== undefined) throw usageError(`--stop and ${flag} exclude each other`);
  const durations = { "--every": options.every, "--keep-age": options.keepAge, "--drill-every": options.drillEvery };
  for (const [name, text] of Object.entries(durations)) {
    if (text !== undefined && text !== "0" && parseDurationMs(text) === undefined)
      throw usageError(`${name} "${text}" is not a duration such as 30m, 6h or 7d`);
  }
  policyOfSpec({ every: options.every, keep: options.keep === undefined ? undefined : Number(options.keep) }, "/");
  // A key file that is not on this machine is a hexadecimal key on the servers.
  const isOnServers = kubeconfig !== undefined && keyFile !== undefined && !platform.files.existsSync(keyFile);
  const protection = isOnServers ? { keyFile } : await protectionOf(keyFile, { given: recipient, platform });
  for (const kept of [protection.keyFile, options.drillKeyFile]) {
    if (kept === undefined || !(await isTransientKeyFile(kept, { platform }))) continue;
    throw usageError(
      `the servers keep the path of this key and read it again, so it cannot be a pipe such as ${kept}`,
      "name a regular file that each server has",
    );
  }
  const paths = [
    options.directory,
    protection.keyFile,
    options.s3CredentialsFile,
    options.s3CaFile,
    options.drillKeyFile,
  ];
  const relative = paths.find((path) => path !== undefined && path !== "" && !isAbsolute(path));
  if (kubeconfig !== undefined && relative !== undefined)
    throw usageError(`${relative} names a path on the servers`, "give it as an absolute path");
  if (keyFile === undefined && recipient.length === 0) return options.encryption === false ? {} : undefined;
  if (options.encryption === false) throw usageError("--no-encryption excludes a key");
  return { ...protection, keyFile: protection.keyFile && resolve(protection.keyFile) };
}

/** Setting `--every` or `--continuous` also resumes a stopped policy. Pure, apart from resolving paths. */
export function applyFlags(
  platform: Platform,
  current: BackupSpec,
  options: ScheduleOptions,
  protection: Protection | undefined,
): BackupSpec {
  const { every, continuous, directory, drillKeyFile } = options;
  const count = (text: string | undefined, kept: number | undefined): number | undefined =>
    text === undefined ? kept : Number(text.trim() || NaN);
  const optional = (text: string | undefined, kept: string | undefined): string | undefined =>
    text === undefined ? kept : text === "0" || parseDurationMs(text) === 0 ? undefined : text;
  const resumes = options.resume === true || every !== undefined || continuous === true;
  const drillEvery = optional(options.drillEvery, current.drillEvery);
  const keptDrillKey = drillEvery === undefined ? undefined : current.drillKeyFile;
  return {
    ...current,
    ...(protection && { recipients: protection.recipients, keyFile: protection.keyFile }),
    every: every ?? current.every,
    continuous: continuous ?? current.continuous,
    stopped: options.stop === true || (current.stopped === true && !resumes),
    directory: directory === undefined ? current.directory : directory === "" ? undefined : resolve(directory),
    compress: options.compress ?? current.compress,
    keep: count(options.keep, current.keep),
    keepAge: optional(options.keepAge, current.keepAge),
    keepHourly: count(options.keepHourly, current.keepHourly),
    keepDaily: count(options.keepDaily, current.keepDaily),
    keepWeekly: count(options.keepWeekly, current.keepWeekly),
    s3: bucketOf(platform, current, options),
    volumes: options.volumes ?? current.volumes,
    drillEvery,
    drillKeyFile: drillKeyFile === undefined ? keptDrillKey : resolve(drillKeyFile),
  };
}

function bucketOf(platform: Platform, current: BackupSpec, options: ScheduleOptions): BackupSpec["s3"] {
  const url = options.s3 === false ? undefined : (options.s3Url ?? current.s3?.url);
  if (url !== undefined) return s3Location(url, options, { kept: current.s3, platform });
  if (options.s3Url === undefined && s3Flags.every((name) => options[name] === undefined)) return undefined;
  throw usageError(options.s3 === false ? "--no-s3 excludes the S3 options" : "the S3 options need --s3-url");
}
