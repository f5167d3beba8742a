// Loads the rows of a snapshot into a new database while the file is still being validated, and indexes them in the same
// pass. Which keys to omit is known only after the last row, so their rows are loaded like all others and deleted then.
import { fromByteString, utf8, utf8Text, type ByteString } from "@triarch/base";
import type { Row } from "@triarch/bbolt";
import { KeyValue } from "@triarch/etcd-proto";
import { BulkIndex, encodeRevisionKey } from "@triarch/mvcc";
import { buckets, type Bucket, type LevelStore } from "@triarch/store-level";
import { BulkWriter } from "../server/bulk-writer.ts";

/** Buckets that are not copied to the new cluster: the old cluster's metadata, members and alarms. */
const skippedBuckets: readonly Bucket[] = ["meta", "members", "members_removed", "cluster", "alarm"];

export class RowLoader {
  readonly index = new BulkIndex();
  readonly #writer: BulkWriter;
  readonly #onProgress: ((rows: number) => void) | undefined;
  #count = 0;

  constructor(level: LevelStore, onProgress: ((rows: number) => void) | undefined) {
    this.#writer = new BulkWriter(level);
    this.#onProgress = onProgress;
  }

  /** The rows that were loaded and not omitted, including those that a compaction has deleted. */
  get count(): number {
    return this.#count;
  }

  /** @param rows must already be validated */
  async load(name: string, rows: readonly Row[]): Promise<void> {
    const bucket = buckets.find((known) => known === name);
    if (bucket === undefined || skippedBuckets.includes(bucket)) return;
    for (const [key, value] of rows) {
      if (bucket === "key") this.index.add({ key, value });
      this.#count += 1;
      if (!this.#writer.add({ bucket, key, value })) continue;
      await this.#writer.submit();
      this.#onProgress?.(this.#count);
    }
  }

  /** Deletes every row of these keys. */
  async omit(keys: ReadonlySet<string>): Promise<void> {
    if (keys.size === 0) return;
    const rowKeys = this.index.remove((key) => keys.has(textOf(key)));
    this.#count -= rowKeys.length;
    await this.#delete(rowKeys);
  }

  /** Creates keys at a revision after the last row. The caller has omitted their earlier rows. */
  async append(values: ReadonlyMap<string, Uint8Array>, revision: number): Promise<void> {
    const rows = [...values].map(([key, value], sub): Row => {
      const row = { key: utf8(key), value, createRevision: revision, modRevision: revision, version: 1 };
      return [encodeRevisionKey(revision, sub), KeyValue.encode(row)];
    });
    await this.load("key", rows);
  }

  compact(revision: number): Promise<void> {
    return this.#delete(this.index.compact(revision));
  }

  /** Resolves when everything is on disk. */
  flush(): Promise<void> {
    return this.#writer.flush();
  }

  async #delete(rowKeys: Iterable<Uint8Array>): Promise<void> {
    for (const key of rowKeys) {
      if (this.#writer.add({ bucket: "key", key, value: undefined })) await this.#writer.submit();
    }
  }
}

function textOf(key: ByteString): string {
  return /[\x80-\xff]/.test(key) ? utf8Text(fromByteString(key)) : key;
}
