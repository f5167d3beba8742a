// Opens what a command names as its source: a snapshot file, or a point in a directory or bucket of backups.
import { basename, dirname, join } from "node:path";
import {
  ArchiveError,
  BackupError,
  basesFor,
  bucketArchive,
  Catalog,
  catalogOfCluster,
  catalogOfHistory,
  type ChangeSource,
  chooseHistory,
  clusterOfSeries,
  directoryArchive,
  type HistoryChoice,
  historyOfSeries,
  isS3Url,
  largeTemporaryDirectory,
  parseSnapshotName,
  PointWriter,
  type ReachedPoint,
  readChanges,
  type RestoreTarget,
  type Snapshot,
} from "@triarch/backups";
import { durationText, hasFailed, messageOf, OperationError, usageError } from "@triarch/reporting";
import type { Abortable, Platform, WithPlatform } from "@triarch/platform";
import { fullDiskFailure } from "./full-disk.ts";
import { historiesByAge, requireHistory, requireUnmixed } from "./history-choice.ts";
import { namesPoint, systemNow, targetOf, type PointOptions } from "./point-options.ts";
import { readRecoveryFiles, sealingKeyOf, withRecoveryFiles, type RecoveryFiles } from "./recovery-files.ts";
import { s3Location } from "./s3-options.ts";
import {
  openSnapshotFile,
  snapshotFailure,
  type FileOptions,
  type OpenContext,
  type OpenFile,
} from "./snapshot-file.ts";
import { seriesAt, upgradeSnapshotTimeMs } from "./upgrade-snapshot.ts";

export interface SourceOptions extends FileOptions, PointOptions {}

export interface OpenSnapshot extends OpenFile {
  /** Absent for a snapshot file. */
  readonly point?: ReachedPoint;
  /** The directory or bucket prefix, if it is a scheduled backup. */
  readonly archive?: ArchiveEnd | undefined;
  /** They are already part of `attachments`. */
  readonly recovery?: RecoveryFiles | undefined;
}

export interface ArchiveEnd {
  readonly location: string;
  readonly cluster: string;
  /** The snapshot's own history, or the last that follows it. `newestRevision` is of that history. */
  readonly presentHistory?: string | undefined;
  readonly newestRevision: number;
  /** Whether the snapshot is of that history, so that their revisions can be compared. */
  readonly isPresent?: boolean;
}

interface Origin {
  readonly series: string | undefined;
  readonly choice: HistoryChoice | undefined;
}

/** A base that cannot be read is replaced by an older one this many times. */
const basesMax = 3;

/** Returns a verified, plain snapshot. @throws OperationError */
export async function openSnapshot(
  location: string,
  options: SourceOptions,
  { platform, ...context }: WithPlatform & OpenContext,
): Promise<OpenSnapshot> {
  const found = isS3Url(location) ? undefined : await platform.files.stat(location).catch(() => undefined);
  if (!namesPoint(options) && found?.isDirectory() !== true) return openOneFile(platform, location, options, context);
  if (found?.isFile() === true)
    throw usageError(`${location} is one snapshot, which has only one point`, "name its directory instead");
  const { note = () => undefined } = options;
  const target = targetOf(options, systemNow({ platform }), note);
  try {
    using archive = await openArchive(location, options, { signal: context.signal, platform });
    const choice = await requireHistory(platform, archive, target, options);
    const bases = basesFor(archive.catalog, target, options.history);
    const [{ series }] = bases;
    await using keys = await openKeys(platform, archive, { series, choice }, options, context);
    const { keyFile } = keys;
    const { base, opened } = await openBase(platform, archive, bases, { ...options, keyFile }, context);
    const snapshot = await applyChanges(platform, { ...archive, keyFile }, { base, opened, target, options }, context);
    note(describePoint(snapshot.point, base));
    const { atMs, nextAtMs } = snapshot.point;
    if (target.kind === "time" && nextAtMs === undefined && target.atMs > atMs)
      note(describeShortfall(atMs, target.atMs));
    const newer = (choice ? catalogOfHistory(archive.catalog, choice.history) : archive.catalog)
      .segments()
      .find(({ series, firstRevision }) => series !== base.series && firstRevision > snapshot.point.revision);
    if (target.kind === "latest" && newer !== undefined)
      note(`the changes from ${newer.name} on cannot be used, because no snapshot precedes them`);
    return await withArchive(snapshot, { ...archive, location, series, choice, recovery: keys.recovery });
  } catch (error) {
    throw archiveFailure(location, error);
  }
}

/** A scheduled snapshot, or that of an upgrade, that is named by itself still gets the recovery files beside it. */
async function openOneFile(
  platform: Platform,
  file: string,
  options: SourceOptions,
  context: OpenContext,
): Promise<OpenSnapshot> {
  const named = parseSnapshotName(basename(file))?.series;
  const upgradedAtMs = options.keyFile === undefined ? undefined : upgradeSnapshotTimeMs(file);
  if (named === undefined && upgradedAtMs === undefined) return openSnapshotFile(platform, file, options, context);
  const cluster = named === undefined ? options.cluster : clusterOfSeries(named);
  const location = dirname(file);
  using archive = await openArchive(location, { ...options, cluster }, { signal: context.signal, platform }).catch(
    (error: unknown) => void options.note?.(`the backups beside it are not used: ${messageOf(error)}`),
  );
  if (archive === undefined) return openSnapshotFile(platform, file, options, context);
  const series = named ?? seriesAt(archive.catalog, upgradedAtMs ?? 0);
  const choice = choiceOfFile(archive.catalog, series);
  await using keys = await openKeys(platform, archive, { series, choice }, options, context);
  const opened = await openSnapshotFile(platform, file, { ...options, keyFile: keys.keyFile }, context);
  return await withArchive(opened, { ...archive, location, series, choice, recovery: keys.recovery });
}

/** The name of a snapshot's file chooses its history. */
function choiceOfFile(catalog: Catalog, series: string | undefined): HistoryChoice | undefined {
  if (series === undefined || catalog.snapshots(series).length === 0) return undefined;
  return chooseHistory(catalog, { kind: "latest" }, historyOfSeries(series));
}

/** Reads the recovery files. @returns with them the key file that opens the series */
async function openKeys(
  platform: Platform,
  archive: ChangeSource,
  { series, choice }: Origin,
  options: SourceOptions,
  context: OpenContext,
) {
  const recovery = await readRecoveryFiles(platform, archive, series, historiesByAge(archive.catalog, choice));
  if (recovery?.problem !== undefined) options.note?.(`warning: ${recovery.problem}`);
  await using cleanup = new AsyncDisposableStack();
  let { keyFile } = options;
  const sealingKey = sealingKeyOf(recovery, series);
  if (sealingKey !== undefined) {
    keyFile = join(cleanup.use(await scratchFolder(platform, context)).path, "key");
    await platform.files.writeFile(keyFile, sealingKey, { mode: 0o600 });
  }
  const held = cleanup.move();
  return { recovery, keyFile, [Symbol.asyncDispose]: () => held.disposeAsync() };
}

/** Takes over `opened`. */
async function withArchive(
  opened: OpenSnapshot,
  found: Origin & { location: string; catalog: Catalog; recovery: RecoveryFiles | undefined },
): Promise<OpenSnapshot> {
  const { location, catalog, series, choice, recovery } = found;
  if (series === undefined) return opened;
  const present = choice === undefined ? catalog : catalogOfHistory(catalog, choice.present);
  const archive: ArchiveEnd = {
    location,
    cluster: clusterOfSeries(series),
    presentHistory: choice?.present.id,
    newestRevision: present.windows().at(-1)?.to.revision ?? 0,
    isPresent: choice?.present === choice?.history,
  };
  try {
    return { ...opened, archive, recovery, attachments: withRecoveryFiles(opened.attachments, recovery, series) };
  } catch (error) {
    await opened[Symbol.asyncDispose]();
    throw error;
  }
}

async function scratchFolder(platform: Platform, { scratchDir = largeTemporaryDirectory({ platform }) }: OpenContext) {
  await platform.files.mkdir(scratchDir, { recursive: true, mode: 0o700 });
  return platform.files.mkdtempDisposable(join(scratchDir, "triarch-point-"));
}

/** Lists the backups of one cluster. @throws ArchiveError | BackupError */
export async function openArchive(
  location: string,
  options: SourceOptions,
  { platform, signal }: WithPlatform & Abortable,
): Promise<ChangeSource & Disposable> {
  using cleanup = new DisposableStack();
  const folder = cleanup.use(
    isS3Url(location)
      ? await bucketArchive(s3Location(location, options, { platform }), { signal, platform })
      : directoryArchive(location, { platform }),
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
  platform: Platform,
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
      const opened = await openSnapshotFile(platform, archive.folder.locationOf(base.name), options, context);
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
  platform: Platform,
  archive: ChangeSource,
  {
    base,
    opened,
    target,
    options,
  }: { base: Snapshot; opened: OpenFile; target: RestoreTarget; options: SourceOptions },
  context: OpenContext,
): Promise<OpenFile & { readonly point: ReachedPoint }> {
  await using source = opened;
  requireUnmixed(archive.catalog, base, target, options);
  await using cleanup = new AsyncDisposableStack();
  const parent = context.scratchDir ?? largeTemporaryDirectory({ platform });
  try {
    const scratch = cleanup.use(await scratchFolder(platform, context)).path;
    await using writer = await PointWriter.open(join(scratch, "changes"), { platform });
    const point = await readChanges(archive, { base, target }, (changes) => writer.add(changes), { platform });
    const file = join(scratch, "snapshot.db");
    await writer.write(source.reader, point.revision, file, context);
    const written = cleanup.use(await openSnapshotFile(platform, file, { skipHashCheck: true }, context));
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

/** An idle cluster archives nothing, so the files cannot tell whether anything happened in that period. */
function describeShortfall(endMs: number, wantedMs: number): string {
  const missing = wantedMs - endMs < 1_000 ? `${wantedMs - endMs}ms` : durationText(wantedMs - endMs);
  const end = new Date(endMs).toISOString();
  return `warning: the archived changes end at ${end}, ${missing} before the requested time; any change of that period is missing`;
}
