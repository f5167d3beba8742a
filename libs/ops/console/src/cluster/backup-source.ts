// Where the console reads backups. The command line or the cluster's policy decides that, never the page.
import { readBackupState } from "@triarch/admin";
import { OperationError } from "@triarch/reporting";
import type { S3Options } from "@triarch/recovery";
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
