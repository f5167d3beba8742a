// Loads the rows of a snapshot into a new database while the file is still being validated. Which keys to omit is known
// only after the last row, so their rows are loaded like all others and deleted at the end.
import { assertDefined, utf8 } from "@triarch/base";
import type { Row } from "@triarch/bbolt";
import { KeyValue } from "@triarch/etcd-proto";
import { decodeRevisionKey, encodeRevisionKey } from "@triarch/mvcc";
import { buckets, type Bucket, type LevelStore } from "@triarch/store-level";
import { BulkWriter } from "../server/bulk-writer.ts";

/** Buckets that are not copied to the new cluster: the old cluster's metadata, members and alarms. */
const skippedBuckets: readonly Bucket[] = ["meta", "members", "members_removed", "cluster", "alarm"];

export class RowLoader {
  readonly #writer: BulkWriter;
  readonly #onProgress: ((rows: number) => void) | undefined;
  /** For each row of the bucket `key`, in order: its key, and its revision. */
  readonly #keys: string[] = [];
  readonly #revisions: { readonly main: number; readonly sub: number; readonly tombstone: boolean }[] = [];
  #count = 0;

  constructor(level: LevelStore, onProgress: ((rows: number) => void) | undefined) {
    this.#writer = new BulkWriter(level);
    this.#onProgress = onProgress;
  }

  /** The revision of the last row, or 1 if there is none. */
  get lastRevision(): number {
    return this.#revisions.at(-1)?.main ?? 1;
  }

  /** Records the key of the next row of the bucket `key`. It is needed only if keys are to be omitted. */
  nameRow(key: string): void {
    this.#keys.push(key);
  }

  /** @param rows must already be validated */
  async load(name: string, rows: readonly Row[]): Promise<void> {
    const bucket = buckets.find((known) => known === name);
    if (bucket === undefined || skippedBuckets.includes(bucket)) return;
    for (const [key, value] of rows) {
      if (bucket === "key") this.#revisions.push(assertDefined(decodeRevisionKey(key), "the row was validated"));
      this.#count += 1;
      if (!this.#writer.add({ bucket, key, value })) continue;
      await this.#writer.submit();
      this.#onProgress?.(this.#count);
    }
  }

  /** Creates keys at a revision after the last row. The caller omits their earlier rows. */
  async append(values: ReadonlyMap<string, Uint8Array>, revision: number): Promise<void> {
    for (const [sub, [key, value]] of [...values].entries()) {
      const row = KeyValue.encode({
        key: utf8(key),
        value,
        createRevision: revision,
        modRevision: revision,
        version: 1,
      });
      this.#count += 1;
      if (this.#writer.add({ bucket: "key", key: encodeRevisionKey(revision, sub), value: row }))
        await this.#writer.submit();
    }
  }

  /** Resolves when everything is on disk. @returns the number of rows in the database */
  async finish(omitted: ReadonlySet<string>): Promise<number> {
    for (const [at, key] of this.#keys.entries()) {
      if (!omitted.has(key)) continue;
      const { main, sub, tombstone } = assertDefined(this.#revisions[at], "every named row was loaded");
      this.#count -= 1;
      const deletion = { bucket: "key", key: encodeRevisionKey(main, sub, tombstone), value: undefined } as const;
      if (this.#writer.add(deletion)) await this.#writer.submit();
    }
    await this.#writer.flush();
    return this.#count;
  }
}
