/**
 * One member's database on LevelDB: the rows of every bucket, and the log position applied to them.
 *
 * Invariants:
 * I1. Every write is one atomic batch with `sync: true`. LevelDB closes a rotated log without fsync, so a single
 *     unsynced batch could cause later synced ones to be lost on a power cut.
 * I2. The applied position is written in the same batch as the rows applied up to it.
 * I3. After a failed write, the state on disk is unknown, so nothing more is written.
 * I4. Every value's checksum is verified on every read.
 */
import { assert, emptyBytes, equalBytes, utf8 } from "@triarch/base";
import type { Row, RowBackend } from "@triarch/mvcc";
import type { Database, WithPlatform } from "@triarch/platform";
import { checkDirectory } from "./directory-check.ts";
import { DirectorySize } from "./directory-size.ts";
import { LevelStoreError, levelStoreError } from "./errors.ts";
import { bucketPrefix, checkedValue, storedKey, storedValue, type Bucket } from "./rows.ts";

export interface BucketRow {
  readonly bucket: Bucket;
  readonly key: Uint8Array;
  /** Undefined deletes the row. */
  readonly value: Uint8Array | undefined;
}

export interface AppliedPosition {
  readonly index: number;
  readonly term: number;
}

export interface LevelStoreOptions {
  readonly directory: string;
  /** If false, a missing database is an error instead of being created. */
  readonly createIfMissing?: boolean;
  /** Decoded blocks kept in memory. Default 8 MiB. */
  readonly cacheBytes?: number;
  /** Set while the database is filled in key order, in batches of `bulkBatchBytes`. */
  readonly bulkLoad?: boolean;
}

/** A point-in-time view of the rows. Close it, or LevelDB retains everything deleted since. */
export interface LevelSnapshot {
  rows(bucket: Bucket): AsyncIterable<readonly Row[]>;
  getSync(bucket: Bucket, key: Uint8Array): Uint8Array | undefined;
  appliedPosition(): AppliedPosition;
  close(): Promise<void>;
}

type Snapshot = ReturnType<Database["snapshot"]>;

/** The cache is small because the layers above cache hot data and the page cache holds the files. */
const defaultCacheBytes = 8 * 1024 * 1024;
/** Up to two write buffers are in memory. With 16 MiB, CPU per row was the same and 10% fewer bytes were written. */
const writeBufferBytes = 4 * 1024 * 1024;
/**
 * LevelDB maps every open table, and the pages that it has read count as resident memory of the process. With its
 * defaults that is the whole database. These are the least that it accepts: 64 open tables of 1 MiB.
 */
const openFilesMax = 74;
const tableBytes = 1024 * 1024;
/** Rows that arrive in key order are never rewritten, so in a bulk load each write buffer becomes a permanent table. */
export const bulkBatchBytes = tableBytes;
/**
 * The unit of compression. Neighbouring objects are similar, but LevelDB's default of 4 KiB holds only one pod. The
 * cost is that a cache miss decompresses a whole block.
 */
const blockBytes = 16 * 1024;
/** The limits of one step of an iteration or of a large write. */
const rowsPerStep = 250;
const bulkRowsPerStep = 2_000;
const bytesPerStep = 256 * 1024;

const views = { keyEncoding: "view", valueEncoding: "view" } as const;
const formatKey = utf8("!format");
const format = utf8("triarch store 1");
/** Keys of the bucket `meta`. Source: etcd server/storage/schema. */
export const metaKeys = {
  consistentIndex: utf8("consistent_index"),
  term: utf8("term"),
  scheduledCompactRevision: utf8("scheduledCompactRev"),
  finishedCompactRevision: utf8("finishedCompactRev"),
  confState: utf8("confState"),
  storageVersion: utf8("storageVersion"),
} as const;

/** Opens or creates the database. @throws LevelStoreError "locked" | "damaged" | "foreign" | "missing" | "io" */
export async function openLevelStore(options: LevelStoreOptions, { platform }: WithPlatform): Promise<LevelStore> {
  const { directory } = options;
  let database: Database | undefined;
  try {
    const create = options.createIfMissing !== false;
    if (create) await platform.files.mkdir(directory, { recursive: true });
    const existing = await checkDirectory(platform, directory);
    if (!existing && !create) throw new LevelStoreError({ code: "missing" }, directory, "there is no database here");
    database = await platform.databases.open(directory, {
      ...views,
      createIfMissing: !existing,
      cacheSize: options.cacheBytes ?? defaultCacheBytes,
      blockSize: blockBytes,
      writeBufferSize: options.bulkLoad === true ? tableBytes : writeBufferBytes,
      maxOpenFiles: openFilesMax,
      maxFileSize: tableBytes,
    });
    await checkFormat(database, directory);
    return new LevelStore(database, directory, { bulkLoad: options.bulkLoad, platform });
  } catch (error) {
    await database?.close();
    throw levelStoreError(error, directory);
  }
}

export class LevelStore {
  readonly directory: string;
  /** The bucket `key` for the multi-version store. */
  readonly keyRows: RowBackend;
  readonly #database: Database;
  readonly #size: DirectorySize;
  readonly #writeRowsPerStep: number;
  #failure: LevelStoreError | undefined;
  #writing = false;
  /** Called once, when a read or write first finds corruption. The failing call also throws. */
  onDamaged: ((error: LevelStoreError) => void) | undefined;

  /** Use `openLevelStore`. */
  constructor(
    database: Database,
    directory: string,
    { platform, bulkLoad = false }: WithPlatform & { readonly bulkLoad?: boolean | undefined },
  ) {
    // A bulk load has one batch to add while the next is produced; pausing would hold it back behind that work.
    this.#writeRowsPerStep = bulkLoad ? bulkRowsPerStep : rowsPerStep;
    this.#database = database;
    this.directory = directory;
    this.#size = new DirectorySize(platform, directory);
    this.keyRows = {
      getSync: (key) => this.getSync("key", key),
      rows: (from) => this.#iterate("key", undefined, from),
      reportDamage: (detail) => this.reportDamage(detail),
    };
  }

  /** Cost: 2 us when the block is cached. @throws LevelStoreError "damaged" | "io" | "closed" */
  getSync(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return this.#get(storedKey(bucket, key), undefined);
  }

  /** The log position applied to the rows. A new database returns zeros. */
  appliedPosition(): AppliedPosition {
    return position((key) => this.getSync("meta", key));
  }

  /**
   * Writes atomically and resolves when the write is durable. Large batches are built in slices, so calls must not
   * overlap.
   * @throws LevelStoreError, after which all further writes fail
   */
  async write(rows: readonly BucketRow[], applied?: AppliedPosition): Promise<void> {
    assert(!this.#writing, "one write is waited for before the next");
    if (this.#failure !== undefined) throw this.#failure;
    if (rows.length === 0 && applied === undefined) return;
    this.#writing = true;
    try {
      if (rows.length > rowsPerStep) await this.#writeInSlices(rows, applied);
      else {
        const operations = [...rows.map(toOperation), ...ofPosition(applied)];
        await this.#database.batch<Uint8Array, Uint8Array>(operations, { sync: true }); // I1
      }
    } catch (error) {
      this.#failure = this.#failed(error); // I3
      throw this.#failure;
    } finally {
      this.#writing = false;
    }
  }

  async #writeInSlices(rows: readonly BucketRow[], applied: AppliedPosition | undefined): Promise<void> {
    const batch = this.#database.batch();
    try {
      for (const [i, row] of rows.entries()) {
        if (i > 0 && i % this.#writeRowsPerStep === 0) await pause();
        add(batch, toOperation(row));
      }
      for (const operation of ofPosition(applied)) add(batch, operation); // I2
      await batch.write({ sync: true }); // I1
    } finally {
      await batch.close();
    }
  }

  /** A bucket in key order, as it was when iteration began. */
  rows(bucket: Bucket): AsyncIterable<readonly Row[]> {
    return this.#iterate(bucket, undefined);
  }

  /** Takes a point-in-time view of all buckets, for snapshot files and for lagging members. */
  snapshot(): LevelSnapshot {
    const snapshot = this.#database.snapshot();
    const getSync = (bucket: Bucket, key: Uint8Array): Uint8Array | undefined =>
      this.#get(storedKey(bucket, key), snapshot);
    return {
      rows: (bucket) => this.#iterate(bucket, snapshot),
      getSync,
      appliedPosition: () => position((key) => getSync("meta", key)),
      close: () => snapshot.close(),
    };
  }

  /** Bytes of the database's files. */
  sizeBytes(): Promise<number> {
    return this.#size.measure();
  }

  /** Compacts the files to drop deleted rows, concurrently with reads and writes. */
  async compactFiles(): Promise<void> {
    try {
      await this.#database.compactRange(Uint8Array.of(0), Uint8Array.of(0xff));
    } catch (error) {
      throw levelStoreError(error, this.directory);
    }
  }

  /** For corruption that only the caller can see. It calls `onDamaged`. @returns the error to throw */
  reportDamage(detail: string): LevelStoreError {
    return this.#failed(new LevelStoreError({ code: "damaged" }, this.directory, detail));
  }

  /** Waits for a write in flight. Open iterations fail with "closed". */
  async close(): Promise<void> {
    await this.#database.close();
  }

  #get(key: Uint8Array, snapshot: Snapshot | undefined): Uint8Array | undefined {
    try {
      // Without options, it takes its fast path, with the encodings that the database was opened with.
      const stored =
        snapshot === undefined
          ? this.#database.getSync(key)
          : this.#database.getSync<Uint8Array, Uint8Array>(key, { ...views, snapshot });
      return stored === undefined ? undefined : checkedValue(key, stored, this.directory);
    } catch (error) {
      throw this.#failed(error);
    }
  }

  #failed(error: unknown): LevelStoreError {
    const failure = levelStoreError(error, this.directory);
    if (failure.failure.code === "damaged") {
      const { onDamaged } = this;
      this.onDamaged = undefined;
      onDamaged?.(failure);
    }
    return failure;
  }

  async *#iterate(
    bucket: Bucket,
    snapshot: Snapshot | undefined,
    from: Uint8Array = emptyBytes,
  ): AsyncGenerator<readonly Row[]> {
    const prefix = bucketPrefix(bucket);
    try {
      const iterator = this.#database.iterator<Uint8Array, Uint8Array>({
        ...views,
        gte: Uint8Array.of(prefix, ...from),
        lt: Uint8Array.of(prefix + 1),
        highWaterMarkBytes: bytesPerStep,
        fillCache: false,
        ...(snapshot === undefined ? {} : { snapshot }),
      });
      let reading = iterator.nextv(rowsPerStep);
      try {
        for (;;) {
          const entries = await reading;
          if (entries.length === 0) return;
          // Prefetch the next step while the consumer processes this one.
          reading = iterator.nextv(rowsPerStep);
          reading.catch(() => undefined);
          yield entries.map(([key, value]) => ({
            key: new Uint8Array(key.buffer, key.byteOffset + 1, key.length - 1),
            value: checkedValue(key, value, this.directory),
          }));
        }
      } finally {
        await iterator.close();
      }
    } catch (error) {
      throw this.#failed(error);
    }
  }
}

type Operation =
  | { readonly type: "put"; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: "del"; readonly key: Uint8Array };

function toOperation({ bucket, key, value }: BucketRow): Operation {
  const stored = storedKey(bucket, key);
  return value === undefined
    ? { type: "del", key: stored }
    : { type: "put", key: stored, value: storedValue(stored, value) };
}

type Batch = ReturnType<Database["batch"]>;

function add(batch: Batch, operation: Operation): void {
  if (operation.type === "del") batch.del(operation.key);
  else batch.put(operation.key, operation.value);
}

function pause(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function ofPosition(applied: AppliedPosition | undefined): readonly Operation[] {
  if (applied === undefined) return [];
  return [putMeta(metaKeys.consistentIndex, applied.index), putMeta(metaKeys.term, applied.term)];
}

function putMeta(key: Uint8Array, number: number): Operation {
  const value = new Uint8Array(8);
  new DataView(value.buffer).setBigUint64(0, BigInt(number));
  return toOperation({ bucket: "meta", key, value });
}

function position(get: (key: Uint8Array) => Uint8Array | undefined): AppliedPosition {
  const read = (key: Uint8Array): number => {
    const value = get(key);
    return value === undefined ? 0 : Number(new DataView(value.buffer, value.byteOffset, 8).getBigUint64(0));
  };
  return { index: read(metaKeys.consistentIndex), term: read(metaKeys.term) };
}

/** Writes the format marker into a new database. A database with rows but no marker belongs to another program. */
async function checkFormat(database: Database, directory: string): Promise<void> {
  const found = database.getSync<Uint8Array, Uint8Array>(formatKey, views);
  if (found !== undefined && equalBytes(found, format)) return;
  if (found !== undefined) {
    const text = Buffer.from(found).toString("latin1", 0, 40);
    throw new LevelStoreError(
      { code: "foreign" },
      directory,
      `its format is "${text}", this program knows "triarch store 1"`,
    );
  }
  const rows = await database.keys({ limit: 1 }).all();
  if (rows.length > 0)
    throw new LevelStoreError({ code: "foreign" }, directory, "it is the LevelDB of another program");
  await database.batch<Uint8Array, Uint8Array>([{ type: "put", key: formatKey, value: format }], { sync: true });
}
