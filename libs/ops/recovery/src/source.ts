// Opens what a command names as its source: a snapshot file, or a point in a directory or bucket of backups.
import { mkdir, mkdtempDisposable, stat } from "node:fs/promises";
import { join } from "node:path";
import {
  ArchiveError,
  basesFor,
  bucketArchive,
  Catalog,
  catalogOfCluster,
  directoryArchive,
  PointWriter,
  readChanges,
  type ChangeSource,
  type ReachedPoint,
  type RestoreTarget,
  type Snapshot,
} from "@triarch/archive";
import { BackupError, isS3Url, largeTemporaryDirectory } from "@triarch/backup";
import { hasFailed, messageOf, OperationError, usageError } from "@triarch/operation";
import { fullDiskFailure } from "./full-disk.ts";
import { namesPoint, systemNow, targetOf, type PointOptions } from "./point-options.ts";
import { s3Location } from "./s3-options.ts";
import {
  openSnapshotFile,
  snapshotFailure,
  type FileOptions,
  type OpenContext,
  type OpenFile,
} from "./snapshot-file.ts";

export interface SourceOptions extends FileOptions, PointOptions {
  /** Receives how a time was understood, and which point was found. */
  readonly note?: ((text: string) => void) | undefined;
}

export interface OpenSnapshot extends OpenFile {
  /** Absent for a snapshot file. */
  readonly point?: ReachedPoint;
}

/** A base that cannot be read is replaced by an older one this many times. */
const basesMax = 3;

/** Returns a verified, plain snapshot. @throws OperationError */
export async function openSnapshot(
  location: string,
  options: SourceOptions,
  context: OpenContext = {},
): Promise<OpenSnapshot> {
  const found = isS3Url(location) ? undefined : await stat(location).catch(() => undefined);
  if (!namesPoint(options) && found?.isDirectory() !== true) return openSnapshotFile(location, options, context);
  if (found?.isFile() === true)
    throw usageError(`${location} is one snapshot, which has only one point`, "name its directory instead");
  const { note = () => undefined } = options;
  const target = targetOf(options, systemNow(), note);
  try {
    using archive = await openArchive(location, options, context.signal);
    const { base, opened } = await openBase(archive, basesFor(archive.catalog, target), options, context);
    const snapshot = await applyChanges(archive, { base, opened, target }, context);
    note(describePoint(snapshot.point, base));
    const newer = archive.catalog
      .segments()
      .find(({ series, firstRevision }) => series !== base.series && firstRevision > snapshot.point.revision);
    if (target.kind === "latest" && newer !== undefined)
      note(`the changes from ${newer.name} on cannot be used, because no snapshot precedes them`);
    return snapshot;
  } catch (error) {
    throw archiveFailure(location, error);
  }
}

/** Lists the backups of one cluster. @throws ArchiveError | BackupError */
export async function openArchive(
  location: string,
  options: SourceOptions,
  signal?: AbortSignal,
): Promise<ChangeSource & Disposable> {
  using cleanup = new DisposableStack();
  const folder = cleanup.use(
    isS3Url(location) ? await bucketArchive(s3Location(location, options), signal) : directoryArchive(location),
  );
  const catalog = catalogOfCluster(new Catalog(await folder.list()), options.cluster, location);
  const held = cleanup.move();
  return { folder, catalog, keyFile: options.keyFile, signal, [Symbol.dispose]: () => held.dispose() };
}

/** Adds the remedy, and the nearest point that can be restored. */
export function archiveFailure(location: string, error: unknown): unknown {
  const fail = (...[code, message, remedy]: [OperationError["failure"]["code"], string, string]): OperationError =>
    new OperationError(code, message, { remedy: `${remedy}; nothing was changed`, cause: error });
  if (error instanceof BackupError) return fail("unreadable", error.message, "check the location and the credentials");
  if (!(error instanceof ArchiveError)) return snapshotFailure(location, error);
  const { code, message, restorable } = error;
  if (code === "severalClusters") return fail("usage", message, "choose one with --cluster");
  if (code === "needsKey") return fail("usage", message, "pass --key-file");
  if (restorable === undefined) return fail("notFound", message, "`triarch snapshot list` shows what is there");
  const { revision, atMs } = restorable;
  const which =
    code === "tooEarly" ? "earliest point that can be restored" : "latest point before it that can be restored";
  const remedy = `the ${which} is ${new Date(atMs).toISOString()}: pass --to-revision ${revision}`;
  return fail(code === "tooEarly" ? "notFound" : "damaged", message, remedy);
}

async function openBase(
  archive: ChangeSource,
  bases: readonly Snapshot[],
  options: SourceOptions,
  context: OpenContext,
) {
  const failures: unknown[] = [];
  for (const base of bases.slice(0, basesMax)) {
    if (base.encrypted && options.keyFile === undefined)
      throw new ArchiveError("needsKey", "the backups are encrypted");
    try {
      const opened = await openSnapshotFile(archive.folder.locationOf(base.name), options, context);
      for (const failure of failures) options.note?.(`${messageOf(failure)}; using an older snapshot and more changes`);
      return { base, opened };
    } catch (error) {
      if (!hasFailed(error, "damaged") || context.signal?.aborted === true) throw error;
      failures.push(error);
    }
  }
  throw failures[0];
}

/** Takes over `opened`. */
async function applyChanges(
  archive: ChangeSource,
  { base, opened, target }: { readonly base: Snapshot; readonly opened: OpenFile; readonly target: RestoreTarget },
  context: OpenContext,
): Promise<Required<OpenSnapshot>> {
  await using source = opened;
  await using cleanup = new AsyncDisposableStack();
  const parent = context.scratchDir ?? largeTemporaryDirectory();
  try {
    await mkdir(parent, { recursive: true, mode: 0o700 });
    const scratch = cleanup.use(await mkdtempDisposable(join(parent, "triarch-point-"))).path;
    await using writer = await PointWriter.open(join(scratch, "changes"));
    const point = await readChanges(archive, { base, target }, (changes) => writer.add(changes));
    const file = join(scratch, "snapshot.db");
    await writer.write(source.reader, point.revision, file, context);
    const written = cleanup.use(await openSnapshotFile(file, { skipHashCheck: true }, context));
    const held = cleanup.move();
    const { attachments, encrypted } = source;
    return { ...written, attachments, encrypted, point, [Symbol.asyncDispose]: () => held.disposeAsync() };
  } catch (error) {
    throw fullDiskFailure(parent, error) ?? error;
  }
}

function describePoint({ revision, atMs, nextAtMs, changes }: ReachedPoint, base: Snapshot): string {
  const time = (ms: number): string => new Date(ms).toISOString();
  const next = nextAtMs === undefined ? "" : `; the next change was at ${time(nextAtMs)}`;
  return `revision ${revision} of ${time(atMs)}, from ${base.name} and ${changes} changes${next}`;
}
