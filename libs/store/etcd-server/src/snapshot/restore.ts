import { createHash } from "node:crypto";
import { dirname, resolve } from "node:path";
import { equalBytes, utf8Text } from "@triarch/base";
import { BboltError, openBbolt, verifyTrailer, type BboltReader } from "@triarch/bbolt";
import { decodeRevisionKey, encodeRevisionKey, type BulkIndex } from "@triarch/mvcc";
import type { Platform } from "@triarch/platform";
import { metaKeys, openLevelStore, type Bucket, type BucketRow, type LevelStore } from "@triarch/store-level";
import { Membership, memberRow, type InitialMember } from "../members/membership.ts";
import { indexFilePath, writeIndexFile } from "../saved-index/index-file.ts";
import { unsavedBytesMin } from "../saved-index/index-saver.ts";
import { memberDataDir } from "../server/data-dir.ts";
import { checkRows, type CheckedRows, type RowSink, type RowVisitor } from "./check-rows.ts";
import { RowLoader } from "./row-loader.ts";
import { openSnapshotSource } from "./snapshot-source.ts";

/** More revisions than a cluster creates between a snapshot and a failure, so no client has seen a higher one. */
export const restoreRevisionBumpDefault = 1_000_000_000;

export interface RestoreMemberOptions {
  /** An etcd snapshot file, written by triarch or by etcd. */
  readonly file: string;
  /** The new member's directory, as in `MemberOptions.dataDir`. */
  readonly dataDir: string;
  /** All members of the new cluster; each restores from the same file. */
  readonly members: readonly InitialMember[];
  /**
   * Must differ from the old cluster's token. It gives the cluster and its members new ids, which old members reject.
   */
  readonly clusterToken: string;
  /**
   * The number of revisions to skip. All history is also marked compacted, so that every watcher relists instead of
   * missing the rollback. Default `restoreRevisionBumpDefault`; 0 disables both.
   */
  readonly bumpRevision?: number;
  /** The revision to continue at, in place of the bump. It is ignored unless it is above the snapshot's. */
  readonly continueAtRevision?: number;
  /** For a file without the checksum at its end, such as a copied `member/snap/db`. */
  readonly skipHashCheck?: boolean;
  /** As in `MemberOptions`: a smaller store is restored without a saved key index. */
  readonly unsavedBytesMin?: number;
  readonly review?: RowReview;
  /** Called after each batch with the number of rows written. It may throw to cancel. */
  readonly onProgress?: (rows: number) => void;
}

/** Lets the caller inspect the content before the restored database is put in place. */
export interface RowReview {
  readonly visit: RowVisitor;
  /** Called after the last row. Throws to reject the file. @returns the keys to omit, which needs a revision bump */
  readonly finish: () => ReadonlySet<string> | Promise<ReadonlySet<string>>;
  /** Called after `finish`. @returns values to write in place of the snapshot's, which also needs a revision bump */
  readonly replacements?: () => ReadonlyMap<string, Uint8Array>;
}

export interface RestoreResult {
  /** The revision of the restored store. */
  readonly revision: number;
  /** The revision of the snapshot file. */
  readonly snapshotRevision: number;
  readonly rows: number;
}

/**
 * Creates a member directory from a snapshot file. The log is created, with the initial members, when the member first
 * starts. One pass validates the tree and the rows, and indexes and loads them into a staging directory, which becomes the database
 * only when the whole file has passed. On failure, the member's directory is removed.
 *
 * @throws BboltError if the file is corrupt or not a snapshot
 * @throws Error if the directory already holds a member
 */
export async function restoreMember(platform: Platform, options: RestoreMemberOptions): Promise<RestoreResult> {
  const dir = memberDataDir(options.dataDir);
  if (platform.files.existsSync(dir.root)) {
    throw new Error(`${dir.root} holds a member already; move it aside or choose another data directory`);
  }
  const source = await openSnapshotSource(platform, options.file);
  try {
    if (options.skipHashCheck !== true) await verifyTrailer(source, createHash("sha256"));
    const reader = await openBbolt(source);
    const created = await platform.files.mkdir(dir.root, { recursive: true, mode: 0o700 });
    try {
      const result = await writeDatabase(platform, reader, dir.incoming, options);
      await platform.files.rename(dir.incoming, dir.database);
      return result;
    } catch (error) {
      await platform.files.rm(dir.root, { recursive: true, force: true });
      if (created !== undefined) await removeEmptyParents(platform, dir.root, created);
      throw error;
    }
  } finally {
    await source.close();
  }
}

/** Reads the whole file. @throws BboltError saying why it cannot be restored */
export async function checkRestorable(reader: BboltReader, visit?: RowVisitor, sink?: RowSink): Promise<CheckedRows> {
  if (!reader.bucketNames.includes("key")) {
    throw new BboltError("corrupt", 'it has no "key" bucket, so it is no etcd snapshot');
  }
  await requireKnownSchema(reader);
  const { scheduled, finished } = await compactRevisions(reader);
  return checkRows(reader, Math.max(revisionOf(scheduled), revisionOf(finished)), visit, sink);
}

/** Snapshots of etcd 3.7 are known to restore. */
const storageVersionMax = "3.7.0";

/** etcd records its schema version from 3.6 on. */
async function requireKnownSchema(reader: BboltReader): Promise<void> {
  const row = await findRow(reader, "meta", metaKeys.storageVersion);
  if (row === undefined) return;
  const rank = (version: string): number => parseInt(version) * 1_000 + Number(version.split(".")[1]);
  if (rank(utf8Text(row)) <= rank(storageVersionMax)) return;
  const found = JSON.stringify(utf8Text(row.subarray(0, 32)));
  throw new BboltError(
    "corrupt",
    `its storage version is ${found}, and the newest supported is ${storageVersionMax}; convert it with etcdutl migrate`,
  );
}

/** Removes the empty directories above `path`, up to and including `top`. */
async function removeEmptyParents(platform: Platform, path: string, top: string): Promise<void> {
  for (let parent = dirname(resolve(path)); parent.startsWith(resolve(top)); parent = dirname(parent)) {
    await platform.files.rmdir(parent).catch(() => undefined);
  }
}

async function writeDatabase(
  platform: Platform,
  reader: BboltReader,
  directory: string,
  options: RestoreMemberOptions,
): Promise<RestoreResult> {
  const level = await openLevelStore({ directory, bulkLoad: true }, { platform });
  try {
    return await fillDatabase(platform, reader, level, options);
  } finally {
    await level.close();
  }
}

async function fillDatabase(
  platform: Platform,
  reader: BboltReader,
  level: LevelStore,
  options: RestoreMemberOptions,
): Promise<RestoreResult> {
  const { review, continueAtRevision = 0, bumpRevision: bump = restoreRevisionBumpDefault } = options;
  const members = Membership.initial(options.members, options.clusterToken).list();
  await level.write(members.map((member) => ({ bucket: "members", ...memberRow(member) })));
  const loader = new RowLoader(level, options.onProgress);
  const checked = await checkRestorable(reader, review?.visit, (bucket, rows) => loader.load(bucket, rows));
  const omitted = new Set(await review?.finish());
  const replacements = review?.replacements?.() ?? new Map<string, Uint8Array>();
  for (const key of replacements.keys()) omitted.add(key);
  if (!Number.isSafeInteger(bump) || bump < 0 || !Number.isSafeInteger(checked.revision + bump)) {
    throw new RangeError(`revisions cannot go on at ${checked.revision} + ${bump}`);
  }
  if (bump === 0 && omitted.size > 0) throw new RangeError("keys can be omitted only with a revision bump");
  const old = await compactRevisions(reader);
  const snapshotRevision = Math.max(loader.index.lastRevision, revisionOf(old.scheduled));
  await loader.omit(omitted);
  await loader.append(replacements, snapshotRevision + 1);
  const revision = continueAtRevision > snapshotRevision ? continueAtRevision : snapshotRevision + bump;
  const compactRevision = Math.max(
    revision > snapshotRevision ? revision : -1,
    revisionOf(old.scheduled),
    revisionOf(old.finished),
  );
  if (compactRevision >= 0) await loader.compact(compactRevision);
  await loader.flush();
  if (compactRevision >= 0) await level.write(compactionRows(compactRevision));
  if (loader.index.sizeBytes >= (options.unsavedBytesMin ?? unsavedBytesMin))
    await saveIndex(platform, level.directory, loader.index, { revision, compactRevision });
  return { revision, snapshotRevision, rows: loader.count };
}

function compactionRows(revision: number): BucketRow[] {
  const keys = [metaKeys.scheduledCompactRevision, metaKeys.finishedCompactRevision];
  return keys.map((key) => ({ bucket: "meta", key, value: encodeRevisionKey(revision, 0) }));
}

async function saveIndex(
  platform: Platform,
  directory: string,
  index: BulkIndex,
  at: { readonly revision: number; readonly compactRevision: number },
): Promise<void> {
  await writeIndexFile(platform, indexFilePath(directory), async (add) => {
    const chunks = index.chunks(at.revision);
    let step = chunks.next();
    for (; step.done !== true; step = chunks.next()) await add(step.value);
    return { ...step.value, compactRevision: at.compactRevision, appliedIndex: 0 };
  });
}

interface CompactRevisions {
  readonly scheduled: Uint8Array | undefined;
  readonly finished: Uint8Array | undefined;
}

async function compactRevisions(reader: BboltReader): Promise<CompactRevisions> {
  const scheduled = await findRow(reader, "meta", metaKeys.scheduledCompactRevision);
  const finished = await findRow(reader, "meta", metaKeys.finishedCompactRevision);
  return { scheduled, finished };
}

/** @returns -1 if there was no compaction */
function revisionOf(row: Uint8Array | undefined): number {
  return row === undefined ? -1 : (decodeRevisionKey(row)?.main ?? -1);
}

/** Scans the bucket, so use it only for small buckets. */
async function findRow(reader: BboltReader, bucket: Bucket, wanted: Uint8Array): Promise<Uint8Array | undefined> {
  if (!reader.bucketNames.includes(bucket)) return undefined;
  for await (const rows of reader.rows(bucket)) {
    for (const [key, value] of rows) if (equalBytes(key, wanted)) return value.slice();
  }
  return undefined;
}
