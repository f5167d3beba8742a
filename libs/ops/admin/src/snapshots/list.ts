// Lists the scheduled snapshots: in a folder of this machine, on every server, or in a bucket.
import { stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { openS3Folder, type S3Location } from "@triarch/backup";
import { parseSnapshotName, savedSnapshots, type SavedSnapshot } from "@triarch/etcd-server";
import { openCluster, type ClusterConnection, type ClusterTarget } from "@triarch/data-dir";
import { callPeer, type SnapshotsResponse } from "@triarch/host";
import { messageOf, usageError, type Progress } from "@triarch/operation";
import { newestMember, s3Location, withMember, type S3Options } from "@triarch/recovery";
import { HttpFailure } from "@triarch/supervisor";
import { readSchedule } from "../status/snapshots.ts";

export interface SnapshotListOptions extends S3Options, ClusterTarget {
  readonly s3Url?: string;
  readonly directory?: string;
}

export interface ListedSnapshot extends SavedSnapshot {
  readonly file: string;
  readonly sizeBytes: number;
  /** The server that has the file, if the list was made on another machine. */
  readonly server?: string;
}

export interface SnapshotListing {
  readonly location: string;
  /** Newest first. */
  readonly files: readonly ListedSnapshot[];
}

export async function listSnapshots(
  options: SnapshotListOptions,
  progress: Pick<Progress, "note">,
): Promise<SnapshotListing> {
  const { s3Url, dataDir } = options;
  if (s3Url !== undefined) return { location: s3Url, files: await bucketSnapshots(s3Location(s3Url, options)) };
  if (options.kubeconfig !== undefined) {
    const cluster = await openCluster(options);
    const directory = options.directory ?? (await scheduledDirectory(cluster).catch(() => undefined));
    return {
      location: `${directory ?? cluster.snapshotsDir} on the servers`,
      files: await serverSnapshots(cluster, directory, progress),
    };
  }
  // Files can be listed without a cluster.
  const directory =
    options.directory ??
    (await openCluster(options)
      .then(scheduledDirectory)
      .catch(() => undefined));
  const location = resolve(directory ?? join(dataDir, "snapshots"));
  return { location, files: await localSnapshots(location) };
}

async function scheduledDirectory(cluster: ClusterConnection): Promise<string | undefined> {
  return (await withMember(cluster, await newestMember(cluster), readSchedule)).schedule?.directory;
}

/** Each server has the snapshots that it took while it led. */
async function serverSnapshots(
  { servers, adminTls }: ClusterConnection,
  directory: string | undefined,
  progress: Pick<Progress, "note">,
): Promise<readonly ListedSnapshot[]> {
  const tls = await adminTls();
  const lists = servers.map(async ({ name: server, apiUrl }) => {
    try {
      const listed = await callPeer<SnapshotsResponse>(apiUrl, tls, "snapshots", { directory }, 10_000);
      return listed.files.flatMap(({ name, sizeBytes }) => {
        const snapshot = parseSnapshotName(name);
        return snapshot === undefined ? [] : [{ ...snapshot, file: join(listed.directory, name), sizeBytes, server }];
      });
    } catch (error) {
      if (error instanceof HttpFailure && error.statusCode === 400) throw usageError(error.message);
      progress.note(`the snapshots of ${server} are missing from this list: ${messageOf(error)}`);
      return [];
    }
  });
  return (await Promise.all(lists)).flat().sort((left, right) => right.atMs - left.atMs);
}

async function localSnapshots(directory: string) {
  const saved = (await savedSnapshots(directory)).map((snapshot) => ({
    ...snapshot,
    file: join(directory, snapshot.name),
  }));
  return Promise.all(saved.map(async (snapshot) => ({ ...snapshot, sizeBytes: (await stat(snapshot.file)).size })));
}

export async function bucketSnapshots(location: S3Location): Promise<readonly ListedSnapshot[]> {
  using folder = await openS3Folder(location);
  const saved = (await folder.list()).flatMap(({ name, sizeBytes }) => {
    const snapshot = parseSnapshotName(name);
    return snapshot === undefined ? [] : [{ ...snapshot, file: folder.urlOf(name), sizeBytes }];
  });
  return saved.sort((left, right) => right.atMs - left.atMs);
}
