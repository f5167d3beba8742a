// The schedule of snapshots is a key of the store: any member accepts it, and the leader carries it out.
import { isAbsolute, join, resolve } from "node:path";
import { utf8 } from "@triarch/base";
import {
  checkSchedule,
  encodeSchedule,
  parseDurationMs,
  readSnapshotKey,
  snapshotScheduleKey,
  type SnapshotSchedule,
} from "@triarch/etcd-server";
import { openCluster, type ClusterTarget } from "@triarch/data-dir";
import { messageOf, OperationError, usageError, type Progress } from "@triarch/operation";
import { newestMember, s3Location, withMember, type S3Options } from "@triarch/recovery";
import { readScheduleInEffect, type ScheduleReport } from "../status/snapshots.ts";
import { bucketSnapshots } from "./list.ts";

export interface ScheduleOptions extends S3Options, ClusterTarget {
  readonly every?: string;
  readonly directory?: string;
  readonly keep?: string;
  readonly keepAge?: string;
  readonly keyFile?: string;
  readonly compress?: boolean;
  readonly s3Url?: string;
  readonly stop?: boolean;
}

const keepDefault = 24;

/** With `every` sets the schedule, and with `stop` ends it. @returns the schedule in effect */
export async function scheduleSnapshots(
  options: ScheduleOptions,
  progress: Pick<Progress, "note">,
): Promise<ScheduleReport> {
  const isRemote = options.kubeconfig !== undefined;
  if (options.stop === true && options.every !== undefined)
    throw new OperationError("usage", "--stop and --every exclude each other");
  const relative = [options.directory, options.keyFile, options.s3CredentialsFile].find(
    (path) => path !== undefined && !isAbsolute(path),
  );
  if (isRemote && relative !== undefined)
    throw usageError(`${relative} names a path on the servers`, "give it as an absolute path");
  const wanted = options.stop === true ? undefined : await wantedSchedule(options);
  if (isRemote && (wanted?.s3 ?? wanted?.keyFile) !== undefined)
    progress.note(
      "keys and buckets cannot be checked from this machine; `triarch status` reports a snapshot that fails",
    );
  // Wrong credentials or a missing bucket are reported now, not at the first upload.
  if (!isRemote && wanted?.s3 !== undefined) await bucketSnapshots(wanted.s3);
  const cluster = await openCluster(options);
  return withMember(cluster, await newestMember(cluster), async (client) => {
    if (options.stop === true || wanted !== undefined) {
      const compress = options.compress ?? cluster.directory?.kind !== "local";
      const directory = resolve(options.directory ?? cluster.snapshotsDir);
      await client.put({
        key: utf8(snapshotScheduleKey),
        value: encodeSchedule(wanted && { ...wanted, directory, compress }),
      });
    }
    return readScheduleInEffect(client, cluster);
  });
}

async function wantedSchedule(options: ScheduleOptions): Promise<SnapshotSchedule | undefined> {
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
    if (keyFile !== undefined && options.kubeconfig === undefined) await readSnapshotKey(resolve(keyFile));
    return checkSchedule({
      intervalMs: duration(every, "--every"),
      directory: resolve(directory ?? join(options.dataDir, "snapshots")),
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
