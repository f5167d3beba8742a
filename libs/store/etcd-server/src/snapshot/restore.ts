import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, rename, rm } from "node:fs/promises";
import { equalBytes, utf8Text } from "@triarch/base";
import { BboltError, openBbolt, verifyTrailer, type BboltReader } from "@triarch/bbolt";
import { KeyValue } from "@triarch/etcd-proto";
import { decodeRevisionKey, encodeRevisionKey } from "@triarch/mvcc";
import { buckets, openLevelStore, type Bucket, type BucketRow, type LevelStore } from "@triarch/store-level";
import { Membership, memberRow, type InitialMember } from "../members/membership.ts";
import { memberDataDir } from "../server/data-dir.ts";
import { metaKeys } from "../server/meta-keys.ts";
import { checkRows, type CheckedRows, type RowVisitor } from "./check-rows.ts";
import { openSnapshotSource } from "./snapshot-source.ts";

/** More revisions than a cluster makes between a snapshot and the disaster, so that no client has seen a later one. */
export const restoreRevisionBumpDefault = 1_000_000_000;

export interface RestoreOptions {
  /** An etcd snapshot file, ours or etcd's. */
  readonly file: string;
  /** The new member's directory: as `StoreOptions.dataDir`. */
  readonly dataDir: string;
  /** All members of the new cluster; each restores from the same file. */
  readonly members: readonly InitialMember[];
  /** A token the old cluster did not have: it makes the cluster and all members new ones, which the old ones reject. */
  readonly clusterToken: string;
  /**
   * Revisions to skip. All history is also marked compacted, so that every watcher relists instead of missing what
   * was undone. Default `restoreRevisionBumpDefault`; 0: neither.
   */
  readonly bumpRevision?: number;
  /** The revision to continue at, in place of the bump. It is ignored unless it is above the snapshot's. */
  readonly continueAtRevision?: number;
  /** For a file without the checksum at its end, such as a copied `member/snap/db`. */
  readonly skipHashCheck?: boolean;
  /** For an encrypted file. */
  readonly keyFile?: string;
  readonly review?: RowReview;
  /** Called after each batch with the number of rows written. It may throw to cancel. */
  readonly onProgress?: (rows: number) => void;
}

/** Lets the caller inspect the content before anything is written. */
export interface RowReview {
  readonly visit: RowVisitor;
  /** Called after the last row. Throws to reject the file. @returns the keys to omit, which needs a revision bump */
  readonly finish: () => ReadonlySet<string>;
}

type WriteOptions = RestoreOptions & { readonly omitted: ReadonlySet<string> };

export interface RestoreResult {
  /** Of the restored store. */
  readonly revision: number;
  /** Of the file. */
  readonly snapshotRevision: number;
  readonly rows: number;
}

/** What the new cluster does not take over: who the old members were, and their alarms. */
const bucketsLeft: readonly Bucket[] = ["meta", "members", "members_removed", "cluster", "alarm"];
const writeBatchBytes = 2 * 1024 * 1024;

/**
 * Writes a fresh member directory from a snapshot file. The log starts empty, with the initial members, when the member
 * first starts. The whole file is checked before anything is written: checksum, tree, rows. On a failure nothing is left
 * of the directory.
 *
 * @throws BboltError the file is damaged or not a snapshot
 * @throws EncryptionError it is encrypted: the key is missing or another, or the file was altered
 * @throws Error the directory holds a member
 */
export async function restoreIntoDataDir(options: RestoreOptions): Promise<RestoreResult> {
  const dir = memberDataDir(options.dataDir);
  if (existsSync(dir.root)) {
    throw new Error(`${dir.root} holds a member already; move it aside or choose another data directory`);
  }
  const source = await openSnapshotSource(options.file, options.keyFile);
  try {
    if (options.skipHashCheck !== true) await verifyTrailer(source, createHash("sha256"));
    const reader = await openBbolt(source);
    const { revision } = await checkRestorable(reader, options.review?.visit);
    const omitted = options.review?.finish() ?? new Set<string>();
    const bump = options.bumpRevision ?? restoreRevisionBumpDefault;
    if (!Number.isSafeInteger(bump) || bump < 0 || !Number.isSafeInteger(revision + bump)) {
      throw new RangeError(`revisions cannot go on at ${revision} + ${bump}`);
    }
    if (bump === 0 && omitted.size > 0) throw new RangeError("keys can be omitted only with a revision bump");
    await mkdir(dir.root, { recursive: true, mode: 0o700 });
    try {
      const result = await writeDatabase(reader, dir.incoming, { ...options, omitted });
      await rename(dir.incoming, dir.database);
      return result;
    } catch (error) {
      await rm(dir.root, { recursive: true, force: true });
      throw error;
    }
  } finally {
    await source.close();
  }
}

/** Reads the whole file. @throws BboltError saying why it cannot be restored */
export async function checkRestorable(reader: BboltReader, visit?: RowVisitor): Promise<CheckedRows> {
  if (!reader.bucketNames.includes("key")) {
    throw new BboltError("corrupt", 'it has no "key" bucket, so it is no etcd snapshot');
  }
  await requireKnownSchema(reader);
  const { scheduled, finished } = await compactRevisions(reader);
  return checkRows(reader, Math.max(revisionOf(scheduled), revisionOf(finished)), visit);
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

async function writeDatabase(reader: BboltReader, directory: string, options: WriteOptions): Promise<RestoreResult> {
  const level = await openLevelStore({ directory });
  try {
    return await fillDatabase(reader, level, options);
  } finally {
    await level.close();
  }
}

async function fillDatabase(reader: BboltReader, level: LevelStore, options: WriteOptions): Promise<RestoreResult> {
  const members = Membership.initial(options.members, options.clusterToken).list();
  await level.write(members.map((member) => ({ bucket: "members", ...memberRow(member) })));
  let snapshotRevision = 1;
  let rows = 0;
  for (const bucket of buckets) {
    if (bucketsLeft.includes(bucket) || !reader.bucketNames.includes(bucket)) continue;
    rows += await copyBucket(reader, bucket, level, options, (key) => {
      if (bucket === "key") snapshotRevision = decodeRevisionKey(key)?.main ?? snapshotRevision;
    });
  }
  const bump = options.bumpRevision ?? restoreRevisionBumpDefault;
  const old = await compactRevisions(reader);
  snapshotRevision = Math.max(snapshotRevision, revisionOf(old.scheduled));
  const { continueAtRevision = 0 } = options;
  const revision = continueAtRevision > snapshotRevision ? continueAtRevision : snapshotRevision + bump;
  const scheduled = revision > snapshotRevision ? encodeRevisionKey(revision, 0) : old.scheduled;
  const meta: BucketRow[] = [];
  if (scheduled !== undefined) meta.push({ bucket: "meta", key: metaKeys.scheduledCompactRevision, value: scheduled });
  if (old.finished !== undefined)
    meta.push({ bucket: "meta", key: metaKeys.finishedCompactRevision, value: old.finished });
  await level.write(meta);
  return { revision, snapshotRevision, rows };
}

async function copyBucket(
  reader: BboltReader,
  bucket: Bucket,
  level: LevelStore,
  { omitted, onProgress }: WriteOptions,
  onKey: (key: Uint8Array) => void,
): Promise<number> {
  let batch: BucketRow[] = [];
  let batchBytes = 0;
  let count = 0;
  let writing = Promise.resolve();
  for await (const rows of reader.rows(bucket)) {
    for (const [key, value] of rows) {
      onKey(key);
      if (bucket === "key" && omitted.size > 0 && omitted.has(utf8Text(KeyValue.decode(value).key))) continue;
      batch.push({ bucket, key, value });
      batchBytes += key.length + value.length;
      count += 1;
    }
    if (batchBytes < writeBatchBytes) continue;
    await writing;
    onProgress?.(count);
    // The next batch is read while this one is synced.
    writing = level.write(batch);
    writing.catch(() => undefined);
    batch = [];
    batchBytes = 0;
  }
  await writing;
  await level.write(batch);
  return count;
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

function revisionOf(row: Uint8Array | undefined): number {
  return row === undefined ? 0 : (decodeRevisionKey(row)?.main ?? 0);
}

/** For buckets of few rows. */
async function findRow(reader: BboltReader, bucket: Bucket, wanted: Uint8Array): Promise<Uint8Array | undefined> {
  if (!reader.bucketNames.includes(bucket)) return undefined;
  for await (const rows of reader.rows(bucket)) {
    for (const [key, value] of rows) if (equalBytes(key, wanted)) return value.slice();
  }
  return undefined;
}
