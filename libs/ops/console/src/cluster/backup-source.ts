// Where the console reads backups. The command line or the cluster's policy decides that, never the page.
import { listSnapshots, readBackupState } from "@triarch/admin";
import { pointOptionsOf, type PointOptions } from "@triarch/console-model";
import { OperationError } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { parseTime, systemNow, type S3Options } from "@triarch/recovery";
import type { Connection } from "./connection.ts";

export interface BackupOptions extends S3Options {
  /** A directory or a bucket. Default: where the cluster's policy writes. */
  readonly backups?: string | undefined;
  readonly keyFile?: string | undefined;
}

export interface BackupSource {
  readonly location: string;
  /** For the functions of `@triarch/recovery`. */
  readonly options: S3Options & {
    readonly dataDir: string;
    readonly kubeconfig?: string | undefined;
    readonly keyFile?: string;
    readonly history?: string;
  };
}

/** Backups hold every Secret, so they are for administrators only, even if the files are readable. */
export async function findBackups(
  connection: Connection,
  { backups, keyFile, ...s3 }: BackupOptions,
): Promise<BackupSource> {
  const cluster = await connection.administration();
  const given = { ...s3, ...connection.target, ...(keyFile !== undefined && { keyFile }) };
  if (backups !== undefined) return { location: backups, options: given };
  const { schedule, history, risks = [] } = (await readBackupState(cluster).catch(() => undefined)) ?? {};
  // The console shows this cluster, so where histories overlap it reads this cluster's.
  const needsChoice = risks.some(({ code }) => code === "severalHistories" || code === "historyDiverged");
  const options = { ...given, ...(needsChoice && history !== undefined && { history }) };
  if (cluster.directory !== undefined) return { location: schedule?.directory ?? cluster.snapshotsDir, options };
  if (schedule?.s3 === undefined)
    throw new OperationError("unsupported", "the backups are files on the servers", {
      remedy: "start the console on a server, or pass a copy as --backups",
    });
  const { url, endpoint: s3Endpoint, region: s3Region, addressing: s3Addressing } = schedule.s3;
  return { location: url, options: { s3Endpoint, s3Region, s3Addressing, ...options } };
}

/** Turns `latest` and "10m ago" into a revision or a time, so that a restore reads what its preview read. */
export async function fixPoint(point: string, { location, options }: BackupSource): Promise<string> {
  const { toTime, latest }: PointOptions = pointOptionsOf(point);
  if (toTime !== undefined)
    return new Date(parseTime(toTime, systemNow({ platform: systemPlatform })).atMs).toISOString();
  if (latest !== true) return point.trim();
  const listing = { ...options, kubeconfig: undefined, directory: location };
  const { windows } = await listSnapshots(listing, { note: () => undefined }, { platform: systemPlatform });
  const newest = windows.find(({ series }) => options.history === undefined || series?.includes(options.history));
  if (newest !== undefined) return String(newest.to.revision);
  throw new OperationError("notFound", `${location} has no backups`, { remedy: "see `triarch snapshot schedule`" });
}
