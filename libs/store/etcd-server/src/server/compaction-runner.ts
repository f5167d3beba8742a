import { encodeRevisionKey, type MvccStore } from "@triarch/mvcc";
import { metaKeys, type BucketRow } from "@triarch/store-level";
import { pause } from "./pause.ts";

/**
 * Runs a compaction step by step, yielding to the event loop in between, and queues each step's deletes in the flusher
 * after all rows applied so far. After a crash, the compaction restarts from the scheduled revision.
 */
export class CompactionRunner {
  readonly #mvcc: MvccStore;
  readonly #addRows: (rows: readonly BucketRow[]) => void;
  readonly #onFatal: (error: unknown) => void;
  #running: Promise<void> | undefined;
  #stopped = false;

  /** @param onFatal called if a step fails; the member must then stop */
  constructor(mvcc: MvccStore, addRows: (rows: readonly BucketRow[]) => void, onFatal: (error: unknown) => void) {
    this.#mvcc = mvcc;
    this.#addRows = addRows;
    this.#onFatal = onFatal;
  }

  start(): void {
    if (!this.#stopped) this.#running ??= this.#run().catch(this.#onFatal);
  }

  /** Resolves when no compaction is running. */
  async idle(): Promise<void> {
    await this.#running;
  }

  /** Stops after the current step, until `resume` is called. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  resume(): void {
    this.#stopped = false;
    this.start();
  }

  async #run(): Promise<void> {
    await pause(); // the rows of the batch that applied the compaction must be queued first
    while (!this.#stopped) {
      const step = this.#mvcc.compactionStep();
      if (step === undefined) break;
      const rows: BucketRow[] = step.deletes.map((key) => ({ bucket: "key", key, value: undefined }));
      if (step.finished) {
        const value = encodeRevisionKey(step.compactRevision, 0);
        rows.push({ bucket: "meta", key: metaKeys.finishedCompactRevision, value });
      }
      this.#addRows(rows);
      await pause();
    }
    this.#running = undefined;
  }
}
