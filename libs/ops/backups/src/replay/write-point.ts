// Applies archived changes to a snapshot, and writes the result as a plain etcd snapshot that is compacted at that point.
// Memory holds only keys; the changed rows wait in a file.
import { createHash } from "node:crypto";
import type { FileHandle } from "node:fs/promises";
import { compareBytes, toByteString, utf8, type ByteString } from "@triarch/base";
import { planSnapshot, type BboltReader, type BucketSource, type Row } from "@triarch/bbolt";
import { KeyValue, PersistedLease } from "@triarch/etcd-proto";
import { leaseRowKey } from "@triarch/lease";
import { decodeRevisionKey, encodeRevisionKey } from "@triarch/mvcc";
import type { Platform, WithPlatform } from "@triarch/platform";
import { writeChunks, type WriteLimits } from "../io/files.ts";
import type { ArchivedChange } from "./read-changes.ts";

interface SpooledRow {
  readonly revision: number;
  readonly sub: number;
  readonly offset: number;
  readonly length: number;
  readonly lease: Uint8Array | undefined;
}

const blockBytes = 1024 * 1024;
const compactionKeys = ["finishedCompactRev", "scheduledCompactRev"];

export class PointWriter implements AsyncDisposable {
  readonly #platform: Platform;
  readonly #spoolFile: string;
  readonly #spool: FileHandle;
  /** The last change of each key, in revision order. A deletion has no row. */
  readonly #changed = new Map<ByteString, SpooledRow | undefined>();
  #spoolBytes = 0;

  private constructor(platform: Platform, spoolFile: string, spool: FileHandle) {
    this.#platform = platform;
    this.#spoolFile = spoolFile;
    this.#spool = spool;
  }

  static async open(this: void, spoolFile: string, { platform }: WithPlatform): Promise<PointWriter> {
    return new PointWriter(platform, spoolFile, await platform.files.open(spoolFile, "w+", 0o600));
  }

  async add(changes: readonly ArchivedChange[]): Promise<void> {
    const rows: Uint8Array[] = [];
    for (const { key, revision, sub, isDeletion, row, lease } of changes) {
      this.#changed.delete(key);
      if (isDeletion) {
        this.#changed.set(key, undefined);
        continue;
      }
      const place = { offset: this.#spoolBytes, length: row.length };
      this.#changed.set(key, { revision, sub, ...place, lease: lease && Uint8Array.from(lease) });
      this.#spoolBytes += row.length;
      rows.push(row);
    }
    await this.#spool.writeFile(Buffer.concat(rows));
  }

  /** Users and roles of etcd have no revisions, and stay as in the base. @returns the file's size */
  async write(base: BboltReader, revision: number, output: string, limits: WriteLimits = {}): Promise<number> {
    const unchanged = await this.#unchangedRows(base);
    const replaced: Readonly<Record<string, BucketSource["rows"]>> = {
      key: () => this.#keyRows(base, unchanged),
      lease: fixed(await mergedRows(base, "lease", this.#leaseRows())),
      meta: fixed(
        await mergedRows(
          base,
          "meta",
          compactionKeys.map((key) => [utf8(key), encodeRevisionKey(revision, 0)]),
        ),
      ),
    };
    const names = new Set([...base.bucketNames, ...Object.keys(replaced)]);
    const plan = await planSnapshot(
      [...names].map((name) => ({ name, rows: replaced[name] ?? (() => rowsOf(base, name)) })),
    );
    return writeChunks(output, plan.chunks(createHash("sha256")), { ...limits, platform: this.#platform });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#spool.close();
    await this.#platform.files.rm(this.#spoolFile, { force: true });
  }

  /** @returns the ordinals of the base's rows that are still the newest of their keys */
  async #unchangedRows(base: BboltReader): Promise<ReadonlySet<number>> {
    const newest = new Map<ByteString, number>();
    let ordinal = 0;
    for await (const rows of base.rows("key")) {
      for (const [revisionKey, row] of rows) {
        const key = toByteString(KeyValue.decode(row).key);
        if (decodeRevisionKey(revisionKey)?.tombstone === true) newest.delete(key);
        else if (!this.#changed.has(key)) newest.set(key, ordinal);
        ordinal += 1;
      }
    }
    return new Set(newest.values());
  }

  async *#keyRows(base: BboltReader, unchanged: ReadonlySet<number>): AsyncGenerator<Row> {
    let ordinal = 0;
    for await (const rows of base.rows("key")) {
      // The writer keeps the first key of each page, which must not keep a block of the file alive.
      for (const [key, value] of rows) if (unchanged.has(ordinal++)) yield [Uint8Array.from(key), value];
    }
    let block = { offset: 0, bytes: new Uint8Array(0) };
    for (const row of this.#changed.values()) {
      if (row === undefined) continue;
      const { revision, sub, offset, length } = row;
      if (offset + length > block.offset + block.bytes.length) {
        block = { offset, bytes: new Uint8Array(Math.min(this.#spoolBytes - offset, Math.max(length, blockBytes))) };
        await this.#spool.read(block.bytes, 0, block.bytes.length, offset);
      }
      yield [
        encodeRevisionKey(revision, sub),
        block.bytes.subarray(offset - block.offset, offset - block.offset + length),
      ];
    }
  }

  #leaseRows(): Row[] {
    const leases = [...this.#changed.values()].flatMap((row) => (row?.lease === undefined ? [] : [row.lease]));
    return leases.map((lease) => [leaseRowKey(PersistedLease.decode(lease).id), lease]);
  }
}

function fixed(rows: readonly Row[]): () => readonly Row[] {
  return () => rows;
}

async function* rowsOf(base: BboltReader, bucket: string): AsyncGenerator<Row> {
  if (base.bucketNames.includes(bucket)) for await (const rows of base.rows(bucket)) yield* rows;
}

/** For a small bucket. An added row replaces the base's with the same key. */
async function mergedRows(base: BboltReader, bucket: string, added: readonly Row[]): Promise<Row[]> {
  const rows = new Map<string, Row>();
  for await (const [key, value] of rowsOf(base, bucket))
    rows.set(key.toHex(), [Uint8Array.from(key), Uint8Array.from(value)]);
  for (const row of added) rows.set(row[0].toHex(), row);
  return [...rows.values()].sort(([left], [right]) => compareBytes(left, right));
}
