import { assert } from "@triarch/base";
import type { Timers } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { BucketRow } from "@triarch/store-level";

/** The state machine's position. It is written in the same atomic batch as the rows applied up to it. */
export interface AppliedPosition {
  readonly index: number;
  readonly term: number;
  /** The store's revision at this position. It is derived from the rows and not stored. */
  readonly revision: number;
}

export interface FlushTarget {
  /** Writes atomically and resolves when the write is durable. */
  write(rows: readonly BucketRow[], position: AppliedPosition): Promise<void>;
}

interface AppliedRows {
  readonly rows: readonly BucketRow[];
  readonly sizeBytes: number;
  readonly deletes: number;
  readonly position: AppliedPosition;
}

/** The row bytes in one disk batch, unless a single applied batch is larger. */
const batchBytesMax = 4 * 1024 * 1024;
/** The flusher pauses between batches unless this many bytes are queued, as its syncs compete with the WAL's. */
const skipPauseBytes = 1024 * 1024;
export const flushPauseMs = 100;

/**
 * Persists applied rows in order, one synced batch at a time, with a pause between batches. Rows applied in the
 * meantime form the next batch. The log keeps every entry until its rows are persisted, so a crash loses nothing.
 *
 * A failed write is fatal. The state on disk is then unknown, so the caller must stop this member.
 */
export class Flusher {
  readonly #target: FlushTarget;
  readonly #onFlushed: (position: AppliedPosition) => void;
  readonly #onFailed: (error: Error) => void;
  readonly #timers: Timers;
  #queue: AppliedRows[] = [];
  #unflushedBytes = 0;
  #durable: AppliedPosition;
  #durableDeletes = 0;
  #running: Promise<void> | undefined;
  /** The number of waiting `flush` and `reset` calls. The pause is skipped while there are any. */
  #flushWaiters = 0;
  #endPause = (): void => undefined;
  #failed: Error | undefined;

  constructor(
    platform: Platform,
    options: {
      readonly target: FlushTarget;
      readonly durable: AppliedPosition;
      readonly onFlushed: (position: AppliedPosition) => void;
      readonly onFailed: (error: Error) => void;
      readonly timers?: Timers;
    },
  ) {
    this.#target = options.target;
    this.#durable = options.durable;
    this.#onFlushed = options.onFlushed;
    this.#onFailed = options.onFailed;
    this.#timers = options.timers ?? platform.timers;
  }

  get durableIndex(): number {
    return this.#durable.index;
  }

  /** The number of row deletions persisted since startup. */
  get durableDeletes(): number {
    return this.#durableDeletes;
  }

  /**
   * Bytes applied but not yet persisted. The caller throttles new proposals on this; committed entries always apply.
   */
  get unflushedBytes(): number {
    return this.#unflushedBytes;
  }

  add(rows: readonly BucketRow[], position: AppliedPosition): void {
    if (this.#failed !== undefined) return;
    let sizeBytes = 0;
    let deletes = 0;
    for (const { key, value } of rows) {
      sizeBytes += key.length + (value?.length ?? 0);
      if (value === undefined) deletes += 1;
    }
    const newest = this.#queue.at(-1)?.position.index ?? this.#durable.index;
    assert(position.index >= newest, () => `applied index ${position.index} comes after ${newest}`);
    this.#queue.push({ rows, sizeBytes, deletes, position });
    this.#unflushedBytes += sizeBytes;
    if (this.#unflushedBytes >= skipPauseBytes) this.#endPause();
    this.#running ??= this.#run();
  }

  /** Resolves when all rows added so far are durable. Rejects if the disk failed. */
  async flush(): Promise<void> {
    await this.#allWritten();
    if (this.#failed !== undefined) throw this.#failed;
  }

  /** Waits for the queue to drain and restarts at `durable`, after a snapshot has replaced the database. */
  async reset(durable: AppliedPosition): Promise<void> {
    await this.#allWritten();
    assert(this.#queue.length === 0, "nothing is applied while a snapshot is being installed");
    this.#durable = durable;
  }

  async #allWritten(): Promise<void> {
    this.#flushWaiters += 1;
    this.#endPause();
    await this.#running;
    this.#flushWaiters -= 1;
  }

  async #run(): Promise<void> {
    // Wait for the current turn to finish, so that all rows applied in it go into one batch.
    await this.#timers.nextTurn();
    try {
      while (this.#queue.length > 0) {
        await this.#writeBatch();
        await this.#pause();
      }
    } catch (error) {
      this.#failed = error instanceof Error ? error : new Error(String(error));
      this.#queue = [];
      this.#onFailed(this.#failed);
    }
    this.#running = undefined;
  }

  #pause(): Promise<void> | undefined {
    if (this.#flushWaiters > 0 || this.#unflushedBytes >= skipPauseBytes) return undefined;
    return new Promise((resolve) => {
      const timer = this.#timers.after(flushPauseMs, resolve);
      this.#endPause = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  async #writeBatch(): Promise<void> {
    let taken = 0;
    let sizeBytes = 0;
    while (taken < this.#queue.length) {
      const next = this.#queue[taken];
      if (next === undefined || (taken > 0 && sizeBytes + next.sizeBytes > batchBytesMax)) break;
      sizeBytes += next.sizeBytes;
      taken += 1;
    }
    const batch = this.#queue.splice(0, taken);
    const position = batch.at(-1)?.position ?? this.#durable;
    const rows =
      batch.length === 1 && batch[0] !== undefined ? batch[0].rows : batch.flatMap((applied) => applied.rows);
    await this.#target.write(rows, position);
    this.#unflushedBytes -= sizeBytes;
    this.#durable = position;
    for (const { deletes } of batch) this.#durableDeletes += deletes;
    this.#onFlushed(position);
  }
}
