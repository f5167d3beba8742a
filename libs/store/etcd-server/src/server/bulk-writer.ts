import { bulkBatchBytes, type BucketRow, type LevelStore } from "@triarch/store-level";

/** Fills a new database in batches. The caller produces the next batch while the previous one is written and synced. */
export class BulkWriter {
  readonly #level: LevelStore;
  #batch: BucketRow[] = [];
  #batchBytes = 0;
  #writing = Promise.resolve();

  constructor(level: LevelStore) {
    this.#level = level;
  }

  /** The row's bytes must not change afterwards. @returns true if the batch is full and `submit` is due */
  add(row: BucketRow): boolean {
    this.#batch.push(row);
    this.#batchBytes += row.key.length + (row.value?.length ?? 0);
    return this.#batchBytes >= bulkBatchBytes;
  }

  /** Starts to write what was added. @throws LevelStoreError of the previous batch */
  async submit(): Promise<void> {
    await this.#writing;
    this.#writing = this.#level.write(this.#batch);
    this.#writing.catch(() => undefined);
    this.#batch = [];
    this.#batchBytes = 0;
  }

  /** Resolves when every row is on disk. @throws LevelStoreError */
  async flush(): Promise<void> {
    await this.submit();
    await this.#writing;
  }
}
