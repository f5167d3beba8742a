// `triarch snapshot schedule` and `triarch snapshot list`. The schedule is a key of the store: any member takes it, and
// the one that leads carries it out.
import { stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { openS3Folder, type S3Location } from "@triarch/backup";
import { utf8 } from "@triarch/base";
import type { EtcdClient } from "@triarch/etcd-grpc";
import {
  checkSchedule,
  encodeSchedule,
  nextDueMs,
  parseDurationMs,
  parseSnapshotName,
  readSnapshotKey,
  savedSnapshots,
  snapshotScheduleKey,
  type LastSnapshot,
  type SnapshotSchedule,
} from "@triarch/etcd-server";
import { readSchedule } from "@triarch/admin";
import { clusterPaths, openAdminAccess, type AdminAccess } from "@triarch/data-dir";
import { setting } from "@triarch/host-plan";
import { bytesText, durationText, messageOf, OperationError, renderTable } from "@triarch/operation";
import { newestMember, s3Location, withMember, type S3Options } from "@triarch/recovery";

export interface SnapshotScheduleOptions extends S3Options {
  readonly dataDir: string;
  readonly every?: string;
  readonly directory?: string;
  readonly keep?: string;
  readonly keepAge?: string;
  readonly keyFile?: string;
  readonly compress?: boolean;
  readonly s3Url?: string;
  readonly stop?: boolean;
  readonly output?: "json";
}

const keepDefault = 24;

/** With `--every` sets the schedule, with `--stop` ends it; then, and otherwise, shows it. */
export async function snapshotScheduleCommand(options: SnapshotScheduleOptions): Promise<number> {
  const paths = clusterPaths(options.dataDir);
  const wanted = options.stop === true ? undefined : await wantedSchedule(options, join(paths.root, "snapshots"));
  if (options.stop === true && options.every !== undefined) {
    throw new OperationError("usage", "--stop and --every exclude each other");
  }
  // Wrong credentials or a missing bucket are reported now, not at the first upload.
  if (wanted?.s3 !== undefined) await remoteSnapshots(wanted.s3);
  return withLeader(options.dataDir, async (client, { directory }) => {
    const key = utf8(snapshotScheduleKey);
    if (options.stop === true || wanted !== undefined) {
      const compress = options.compress ?? directory.kind === "server";
      await client.put({ key, value: encodeSchedule(wanted && { ...wanted, compress }) });
    }
    const { schedule: stored, last } = await readSchedule(client);
    const schedule = (await client.range({ key })).kvs.length > 0 ? stored : configuredSchedule(directory);
    console.log(
      options.output === "json" ? JSON.stringify({ schedule, last }, undefined, 2) : renderSchedule(schedule, last),
    );
    return 0;
  });
}

/** Newest first. */
export async function snapshotListCommand(
  options: S3Options & {
    readonly s3Url?: string;
    readonly dataDir: string;
    readonly directory?: string;
    readonly output?: "json";
  },
): Promise<number> {
  const directory = options.s3Url ?? resolve(options.directory ?? (await scheduledDirectory(options.dataDir)));
  const files = await (options.s3Url === undefined
    ? localSnapshots(directory)
    : remoteSnapshots(s3Location(directory, options)));
  if (options.output === "json") {
    console.log(JSON.stringify(files, undefined, 2));
  } else if (files.length === 0) {
    console.log(`No snapshots in ${directory}.`);
  } else {
    const rows = files.map(({ name, atMs, revision, sizeBytes, encrypted }) => [
      name,
      new Date(atMs).toISOString(),
      durationText(Date.now() - atMs),
      String(revision),
      bytesText(sizeBytes),
      encrypted ? "yes" : "no",
    ]);
    console.log(renderTable(["NAME", "TIME", "AGE", "REVISION", "SIZE", "ENCRYPTED"], rows));
  }
  return 0;
}

async function localSnapshots(directory: string) {
  const saved = (await savedSnapshots(directory)).map((snapshot) => ({
    ...snapshot,
    file: join(directory, snapshot.name),
  }));
  return Promise.all(saved.map(async (snapshot) => ({ ...snapshot, sizeBytes: (await stat(snapshot.file)).size })));
}

async function remoteSnapshots(location: S3Location) {
  using folder = await openS3Folder(location);
  const saved = (await folder.list()).flatMap(({ name, sizeBytes }) => {
    const snapshot = parseSnapshotName(name);
    return snapshot === undefined ? [] : [{ ...snapshot, file: folder.urlOf(name), sizeBytes }];
  });
  return saved.sort((left, right) => right.atMs - left.atMs);
}

/** The schedule that a server follows until one is stored. */
function configuredSchedule({ kind, spec, paths }: AdminAccess["directory"]): SnapshotSchedule | undefined {
  if (kind !== "server") return undefined;
  const intervalMs = parseDurationMs(setting(spec.settings, "snapshot-interval"));
  const keepCount = Number(setting(spec.settings, "snapshot-retention"));
  return intervalMs ? { intervalMs, directory: paths.snapshots, keepCount, compress: true } : undefined;
}

async function wantedSchedule(
  options: SnapshotScheduleOptions,
  directoryDefault: string,
): Promise<SnapshotSchedule | undefined> {
  const { every, directory, keep, keepAge, keyFile, compress, s3Url } = options;
  if (s3Url === undefined && (options.s3Endpoint ?? options.s3Region ?? options.s3CredentialsFile) !== undefined) {
    throw new OperationError("usage", "the S3 options need --s3-url");
  }
  if (every === undefined) {
    const alone = Object.entries({
      directory,
      keep,
      "keep-age": keepAge,
      "key-file": keyFile,
      compress,
      "s3-url": s3Url,
    }).find(([, value]) => value !== undefined);
    if (alone !== undefined) throw new OperationError("usage", `--${alone[0]} needs --every`);
    return undefined;
  }
  try {
    if (keyFile !== undefined) await readSnapshotKey(resolve(keyFile));
    return checkSchedule({
      intervalMs: duration(every, "--every"),
      directory: resolve(directory ?? directoryDefault),
      keepCount: keep === undefined ? keepDefault : Number(keep),
      ...(keepAge === undefined ? {} : { keepAgeMs: duration(keepAge, "--keep-age") }),
      ...(keyFile === undefined ? {} : { keyFile: resolve(keyFile) }),
      ...(s3Url === undefined ? {} : { s3: s3Location(s3Url, options) }),
    });
  } catch (error) {
    if (error instanceof OperationError) throw error;
    throw new OperationError("usage", messageOf(error), { remedy: "nothing was changed", cause: error });
  }
}

function duration(text: string, option: string): number {
  const ms = parseDurationMs(text);
  if (ms !== undefined) return ms;
  throw new OperationError("usage", `${option} "${text}" is not a duration such as 30m, 6h or 7d`);
}

async function scheduledDirectory(dataDir: string): Promise<string> {
  const fallback = join(clusterPaths(dataDir).root, "snapshots");
  try {
    return await withLeader(dataDir, async (client) => (await readSchedule(client)).schedule?.directory ?? fallback);
  } catch {
    return fallback; // files can be listed without a cluster
  }
}

async function withLeader<T>(
  dataDir: string,
  run: (client: EtcdClient, access: AdminAccess) => Promise<T>,
): Promise<T> {
  const access = await openAdminAccess(dataDir);
  return withMember(access, await newestMember(access), (client) => run(client, access));
}

function renderSchedule(schedule: SnapshotSchedule | undefined, last: LastSnapshot | undefined): string {
  const time = (ms: number): string => new Date(ms).toISOString();
  const rows: [string, string][] = [];
  if (schedule === undefined) {
    rows.push(["schedule", "none; set one with --every"]);
  } else {
    rows.push(["every", durationText(schedule.intervalMs)], ["directory", schedule.directory]);
    rows.push(["keep", String(schedule.keepCount)]);
    if (schedule.keepAgeMs !== undefined) rows.push(["keep at most", durationText(schedule.keepAgeMs)]);
    rows.push(["key file", schedule.keyFile ?? "none: not encrypted"]);
    rows.push(["compression", schedule.compress === true ? "gzip" : "none"], ["upload to", schedule.s3?.url ?? "none"]);
    const due = nextDueMs(schedule, last);
    rows.push(["next", due <= Date.now() ? "now" : time(due)]);
  }
  if (last !== undefined) {
    rows.push(["last", `${time(last.atMs)} by ${last.member}`]);
    rows.push(["result", last.error === undefined ? "saved and verified" : `FAILED: ${last.error}`]);
    if (last.file !== undefined) rows.push(["file", last.file], ["revision", String(last.revision)]);
    rows.push(["last good", last.goodAtMs === undefined ? "never" : time(last.goodAtMs)]);
  }
  return renderTable(["SNAPSHOTS", ""], rows);
}
