// A start from a saved index has not read the rows that the index describes. This reads them afterwards, in the
// background, and so finds what that start would have found: rows whose checksum is wrong, and rows that are gone.
import { decodeRevisionKey, type IndexedRows } from "@triarch/mvcc";
import type { Platform, PlatformTimer } from "@triarch/platform";
import { LevelStoreError, type LevelSnapshot, type LevelStore } from "@triarch/store-level";
import type { BackgroundWork } from "../server/background-work.ts";

const delayMsMin = 10_000;
/** About half the rate at which an API server loads its watch caches on two cores. */
const loadedRowsPerMs = 20;

/** The check leaves the API server time to load its caches, which it would slow down. */
export function checkDelayMs(rows: number): number {
  return Math.max(delayMsMin, Math.ceil(rows / loadedRowsPerMs));
}

export class RowCheck {
  readonly #level: LevelStore;
  /** Taken at the start, because a compaction may delete rows before they are read. */
  readonly #snapshot: LevelSnapshot;
  readonly #expected: IndexedRows;
  readonly #background: BackgroundWork;
  readonly #timer: PlatformTimer;
  #running: Promise<void> | undefined;
  #isClosed = false;

  constructor(platform: Platform, level: LevelStore, expected: IndexedRows, background: BackgroundWork) {
    this.#level = level;
    this.#snapshot = level.snapshot();
    this.#expected = expected;
    this.#background = background;
    // Damage is reported through the database.
    this.#timer = platform.timers.after(checkDelayMs(expected.count), () => void this.passed().catch(() => undefined));
  }

  /** Starts the check now if it has not begun. @throws LevelStoreError */
  passed(): Promise<void> {
    this.#timer.cancel();
    return (this.#running ??= this.#run().finally(() => this.#snapshot.close()));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.passed().catch(() => undefined);
  }

  async #run(): Promise<void> {
    const { revision, count, sizeBytes } = this.#expected;
    const found = await this.#count();
    if (found.count === count && found.sizeBytes === sizeBytes) return;
    const what = `it has ${found.count} rows of ${found.sizeBytes} bytes up to revision ${revision}, and had ${count} of ${sizeBytes}`;
    throw this.#level.reportDamage(what);
  }

  async #count(): Promise<{ readonly count: number; readonly sizeBytes: number }> {
    const found = { count: 0, sizeBytes: 0 };
    const pause = this.#background.begin();
    for await (const rows of this.#snapshot.rows("key")) {
      if (this.#isClosed)
        throw new LevelStoreError({ code: "closed" }, this.#level.directory, "the database was closed");
      for (const { key, value } of rows) {
        if ((decodeRevisionKey(key)?.main ?? 0) > this.#expected.revision) return found;
        found.count += 1;
        found.sizeBytes += key.length + value.length;
      }
      await pause();
    }
    return found;
  }
}
