// Lists the scheduled snapshots and the restorable windows: in a folder of this machine, on every server, or in a bucket.
import { join, resolve } from "node:path";
import { openCluster, type ClusterConnection, type ClusterTarget } from "@triarch/cluster-api";
import {
  bucketArchive,
  Catalog,
  clusterOfSeries,
  describeRewind,
  historiesOf,
  historyOfSeries,
  isS3Url,
  listDirectory,
  type Point,
  type RestorableWindow,
  rewindsOf,
  type Snapshot,
} from "@triarch/backups";
import { callPeer, type SnapshotsResponse } from "@triarch/host";
import { messageOf, usageError, type Progress } from "@triarch/reporting";
import type { WithPlatform } from "@triarch/platform";
import { s3Location, type S3Options } from "@triarch/recovery";
import { HttpFailure } from "@triarch/supervisor";
import { readRecords } from "../backup-state/records.ts";

export interface SnapshotListOptions extends S3Options, ClusterTarget {
  readonly s3Url?: string | undefined;
  readonly directory?: string | undefined;
}

export interface ListedSnapshot extends Snapshot {
  readonly file: string;
  /** The last point that the archived changes lead to from this snapshot. */
  readonly restorableUntil: Point;
  /** The server that has the file, if the list was made on another machine. */
  readonly server?: string;
}

export interface SnapshotListing {
  readonly location: string;
  /** Newest first, like `windows`. */
  readonly files: readonly ListedSnapshot[];
  readonly windows: readonly (RestorableWindow & { readonly server?: string })[];
}

type Entries = Omit<SnapshotListing, "location">;
type Notes = Pick<Progress, "note">;

export async function listSnapshots(
  options: SnapshotListOptions,
  progress: Pick<Progress, "note">,
  { platform }: WithPlatform,
): Promise<SnapshotListing> {
  const { dataDir, s3Url = isS3Url(options.directory ?? "") ? options.directory : undefined } = options;
  if (s3Url !== undefined) {
    using folder = await bucketArchive(s3Location(s3Url, options, { platform }), { platform });
    const catalog = new Catalog(await folder.list());
    return { location: s3Url, ...entriesOf(catalog, (name) => folder.locationOf(name), progress) };
  }
  if (options.kubeconfig !== undefined) {
    const cluster = await openCluster(options, { platform });
    const directory = options.directory ?? (await scheduledDirectory(cluster).catch(() => undefined));
    const location = `${directory ?? cluster.snapshotsDir} on the servers`;
    return { location, ...(await serverEntries(cluster, directory, progress)) };
  }
  // Files can be listed without a cluster.
  const scheduled = (): Promise<string | undefined> => openCluster(options, { platform }).then(scheduledDirectory);
  const location = resolve(
    options.directory ?? (await scheduled().catch(() => undefined)) ?? join(dataDir, "snapshots"),
  );
  return {
    location,
    ...entriesOf(new Catalog(await listDirectory(location, { platform })), (name) => join(location, name), progress),
  };
}

/** @returns undefined for the default, which each server has in its own data directory */
async function scheduledDirectory(cluster: ClusterConnection): Promise<string | undefined> {
  const { policy } = await readRecords(cluster);
  return policy?.usesDataDirectory === true ? undefined : policy?.directory;
}

function entriesOf(
  catalog: Catalog,
  locationOf: (name: string) => string,
  progress: Notes,
  origin: { server?: string } = {},
): Entries {
  for (const series of new Set(catalog.segments().map((segment) => segment.series)))
    for (const rewind of rewindsOf(catalog, series)) progress.note(`warning: ${describeRewind(rewind)}`);
  const byHistory = newestHistoryFirst(catalog);
  const files = catalog.snapshots().map((snapshot) => ({
    ...snapshot,
    file: locationOf(snapshot.name),
    restorableUntil: catalog.reach(snapshot),
    ...origin,
  }));
  const windows = catalog.windows().map((window) => ({ ...window, ...origin }));
  return { files: files.sort(byHistory), windows: windows.reverse().sort(byHistory) };
}

/** Revisions order the files of one history only. Those of several clusters keep their order by revision. */
function newestHistoryFirst(catalog: Catalog) {
  const clusters = new Set(catalog.snapshots().flatMap(({ series }) => (series ? clusterOfSeries(series) : [])));
  const ids = clusters.size === 1 ? [...clusters].flatMap((id) => historiesOf(catalog, id)).map(({ id }) => id) : [];
  const ageOf = (series: string | undefined): number => (series ? ids.indexOf(historyOfSeries(series)) : -1);
  const rankOf = ({ series }: { readonly series?: string | undefined }): number =>
    ageOf(series) === -1 ? ids.length : ageOf(series);
  return (left: Parameters<typeof rankOf>[0], right: typeof left): number => rankOf(left) - rankOf(right);
}

async function serverEntries(
  { platform, servers, adminTls }: ClusterConnection,
  directory: string | undefined,
  progress: Pick<Progress, "note">,
): Promise<Entries> {
  const tls = await adminTls();
  const everywhere = new Catalog();
  const requests = servers.map(async ({ name: server, apiUrl }): Promise<Entries> => {
    try {
      const listed = await callPeer<SnapshotsResponse>(
        apiUrl,
        tls,
        "snapshots",
        { directory },
        { timeoutMs: 10_000, platform },
      );
      for (const file of listed.files) everywhere.add(file);
      return entriesOf(new Catalog(listed.files), (name) => join(listed.directory, name), progress, { server });
    } catch (error) {
      if (error instanceof HttpFailure && error.statusCode === 400) throw usageError(error.message);
      progress.note(`the snapshots of ${server} are missing from this list: ${messageOf(error)}`);
      return { files: [], windows: [] };
    }
  });
  const lists = await Promise.all(requests);
  return {
    files: lists
      .flatMap(({ files }) => files)
      .sort((left, right) => right.revision - left.revision)
      .sort(newestHistoryFirst(everywhere)),
    windows: lists.flatMap(({ windows }) => windows),
  };
}
