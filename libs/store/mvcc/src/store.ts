/**
 * The multi-version store: a key index in memory, rows in an ordered backend, and one revision counter.
 *
 * A write takes effect in memory immediately and returns the rows to persist. Reads find those rows in an overlay until
 * `persisted(revision)` reports that the backend has them. A request can therefore be acknowledged as soon as it is
 * applied, before the database write.
 *
 * Invariants:
 * I1. `revision` increases by exactly one for each write that changes something, and otherwise only by `skipTo`. A new
 *     store is at revision 1.
 * I2. A write that throws has changed nothing.
 * I3. The caller persists the returned rows in order, and a compaction step's deletes after all rows returned before
 *     it.
 */
import { assert, type ByteString } from "@triarch/base";
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
  type DeleteRangeRequestInit,
  type DeleteRangeResponse,
  type PutRequestInit,
  type PutResponse,
  type RangeRequestInit,
  type RangeResponse,
  type TxnRequestInit,
  type TxnResponse,
} from "@triarch/etcd-proto";
import type { Pause, Row, RowBackend } from "./backend.ts";
import { Compaction, type CompactionStep } from "./compaction.ts";
import { encodedRangeSteps, type EncodedRange } from "./encoded-range.ts";
import { MvccError } from "./errors.ts";
import { hashKv, type KvHash } from "./hash-kv.ts";
import { KeyIndex } from "./key-index.ts";
import { assertReadable, type RangeOptions, rangeSteps, runToEnd } from "./range.ts";
import { RowReader, type ReadView } from "./read-view.ts";
import { restoreIndex } from "./restore.ts";
import { indexChunks, type IndexedRows, type LeaseOfKey, type SavedIndex } from "./saved-index.ts";
import { slicedSort } from "./sliced.ts";
import { executeTxn } from "./txn.ts";
import { validateDeleteRange, validatePut, validateRange, validateTxn } from "./validate.ts";
import { defaultWatchLimits, WatchHub, type WatchLimits } from "./watch-hub.ts";
import type { Watch, WatchRequest, WatchSink } from "./watcher.ts";
import { WriteTxn, type LeaseAttachments } from "./write-txn.ts";

export interface MvccOptions {
  readonly backend: RowBackend;
  readonly leases: LeaseAttachments;
  /** Called between slices of long work. */
  readonly pause: Pause;
  /** Starts a throttled background task and returns the pause to use between its slices. Defaults to `pause`. */
  readonly beginBackground?: () => Pause;
  /** From the meta rows `scheduledCompactRev` and `finishedCompactRev`; absent: never compacted. */
  readonly scheduledCompactRevision?: number | undefined;
  readonly finishedCompactRevision?: number | undefined;
  /** Of this backend, and made since its last compaction. The rows that it describes are not read. */
  readonly savedIndex?: SavedIndex | undefined;
  readonly watchLimits?: WatchLimits;
  /** Called with the size of each batch of rows while the index is rebuilt. */
  readonly onProgress?: ((bytes: number) => void) | undefined;
}

export interface Applied<Response> {
  /** Headers hold the revision only. */
  readonly response: Response;
  /** To be persisted in this order. Empty when nothing changed. */
  readonly rows: readonly Row[];
}

/** A write in bounded slices. The last step returns the result. @throws MvccError from the first step */
export type WriteSteps<Response> = Generator<undefined, Applied<Response>, undefined>;

export interface DeletedKeys {
  readonly revision: number;
  readonly deleted: number;
}

/** Rebuilds the key index from all rows. Cost: one pass over the rows, in slices. @throws RestoreError */
export async function openMvccStore(options: MvccOptions): Promise<MvccStore> {
  const store = new MvccStore(options);
  await store.reload(options);
  return store;
}

export class MvccStore implements ReadView {
  #index = new KeyIndex();
  #rows: RowReader;
  #revision = 1;
  #compactRevision = -1;
  #compaction: Compaction | undefined;
  readonly #leases: LeaseAttachments;
  readonly #pause: Pause;
  readonly #beginBackground: () => Pause;
  readonly #watches: WatchHub;

  /** Use `openMvccStore`. */
  constructor({ backend, leases, pause, beginBackground, watchLimits }: MvccOptions) {
    this.#rows = new RowReader(backend);
    this.#leases = leases;
    this.#pause = pause;
    this.#beginBackground = beginBackground ?? (() => pause);
    this.#watches = new WatchHub(this, watchLimits ?? defaultWatchLimits);
  }

  get revision(): number {
    return this.#revision;
  }

  /** The oldest revision that can be read; -1 when there was no compaction. */
  get compactRevision(): number {
    return this.#compactRevision;
  }

  get index(): KeyIndex {
    return this.#index;
  }

  get rows(): RowReader {
    return this.#rows;
  }

  /** The number of keys in the index, including deleted ones that have not been compacted yet. */
  get keyCount(): number {
    return this.#index.size;
  }

  /** Uncompressed size of every revision that has not been compacted away. Equal for equal histories. Cost: O(1). */
  get sizeBytes(): number {
    return this.#index.rowBytes;
  }

  /** Whether `compactionStep` still has rows to delete. */
  get isCompacting(): boolean {
    return this.#compaction !== undefined;
  }

  /** The chunks of a `SavedIndex` at the current revision. The caller must stop if a compaction begins. */
  indexChunks(leaseOf: LeaseOfKey): Generator<Uint8Array, IndexedRows, undefined> {
    assert(!this.isCompacting, "an index is saved between compactions");
    return indexChunks(this.#index, this.#revision, leaseOf);
  }

  /** Reads a range synchronously. @throws MvccError */
  range(request: RangeRequestInit): RangeResponse {
    const full = RangeRequest.create(request);
    validateRange(full);
    return runToEnd(rangeSteps(this, full));
  }

  /**
   * Reads a range in slices, at one revision.
   * @throws MvccError, including "compacted" or "reloaded" if either happens during the read
   */
  rangePaced(request: RangeRequestInit, options: RangeOptions = {}): Promise<RangeResponse> {
    return this.#paced(request, (view, full) => rangeSteps(view, full, options));
  }

  /** Like `rangePaced`, for callers that only forward the rows. Each row is copied once and not decoded. */
  rangeEncoded(request: RangeRequestInit): Promise<EncodedRange> {
    return this.#paced(request, encodedRangeSteps);
  }

  async #paced<R>(
    request: RangeRequestInit,
    stepsOf: (view: ReadView, request: RangeRequest) => Generator<undefined, R, undefined>,
  ): Promise<R> {
    const full = RangeRequest.create(request);
    validateRange(full);
    const index = this.#index;
    const steps = stepsOf(this, full.revision > 0 ? full : { ...full, revision: this.#revision });
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      await this.#pause();
      if (index !== this.#index) throw new MvccError({ code: "reloaded" });
    }
  }

  /** @throws MvccError */
  put(request: PutRequestInit): Applied<PutResponse> {
    const full = PutRequest.create(request);
    validatePut(full);
    const txn = this.#begin();
    txn.checkLease(full); // etcd's order, which is reversed inside a transaction
    txn.checkExists(full);
    return this.#end(txn, txn.put(full));
  }

  /** Deletes synchronously, even a range of many keys. @throws MvccError */
  deleteRange(request: DeleteRangeRequestInit): Applied<DeleteRangeResponse> {
    return runToEnd(this.deleteRangeSteps(request));
  }

  /**
   * Deletes in slices. Here and in `deleteKeysSteps` and `txnSteps`, readers see the old state until the last step,
   * when all changes become visible at once. The steps must run to completion, and no other write may start meanwhile.
   */
  *deleteRangeSteps(request: DeleteRangeRequestInit): WriteSteps<DeleteRangeResponse> {
    const full = DeleteRangeRequest.create(request);
    validateDeleteRange(full);
    const txn = this.#begin();
    return this.#end(txn, yield* txn.deleteRange(full));
  }

  /** Deletes the keys of a revoked lease, in sorted order and in one revision. Missing keys are skipped. */
  deleteKeys(keys: Iterable<ByteString>): Applied<DeletedKeys> {
    return runToEnd(this.deleteKeysSteps(keys));
  }

  *deleteKeysSteps(keys: Iterable<ByteString>): WriteSteps<DeletedKeys> {
    const sorted = yield* slicedSort([...keys], (left, right) => (left < right ? -1 : 1));
    const txn = this.#begin();
    const deleted = yield* txn.deleteKeys(sorted);
    return this.#end(txn, { revision: txn.revision, deleted });
  }

  /** Runs a transaction, including a read-only one. @throws MvccError */
  txn(request: TxnRequestInit): Applied<TxnResponse> {
    return runToEnd(this.txnSteps(request));
  }

  *txnSteps(request: TxnRequestInit): WriteSteps<TxnResponse> {
    const full = TxnRequest.create(request);
    validateTxn(full);
    const txn = this.#begin();
    return this.#end(txn, yield* executeTxn(txn, full));
  }

  /**
   * Makes everything before `revision` unreadable at once; `compactionStep` then deletes the rows. The caller persists
   * `scheduledCompactRev`.
   * @throws MvccError "compacted" | "futureRevision"
   */
  compact(revision: number): void {
    if (revision <= this.#compactRevision) {
      throw new MvccError({ code: "compacted", requested: revision, compactRevision: this.#compactRevision });
    }
    if (revision > this.#revision) {
      throw new MvccError({ code: "futureRevision", requested: revision, currentRevision: this.#revision });
    }
    this.#compactRevision = revision;
    this.#compaction = new Compaction(this.#index, revision);
  }

  /**
   * Continues at a later revision, and compacts all before it, which cancels every watcher. The caller persists
   * `scheduledCompactRev`, and calls `catchUp`.
   */
  skipTo(revision: number): void {
    assert(revision > this.#revision, "revisions never go back");
    this.#watches.settle();
    this.#revision = revision;
    this.compact(revision);
    this.#watches.restart();
  }

  /** @returns undefined when there is nothing to compact; else the next bounded step */
  compactionStep(): CompactionStep | undefined {
    if (this.#compaction === undefined) return undefined;
    this.finishEvents(); // undelivered events may need the rows that this step deletes
    const step = this.#compaction.step();
    if (step.finished) this.#compaction = undefined;
    return step;
  }

  /** @param revision 0: the current one. @throws MvccError "compacted" | "futureRevision" */
  async hashKv(revision: number): Promise<KvHash> {
    if (revision !== 0) assertReadable(this, revision);
    // Capture the overlay by reference. Its rows are encoded later, slice by slice.
    const unpersisted = [...this.#rows.heldRevisions()];
    return hashKv(this, revision === 0 ? this.#revision : revision, unpersisted, this.#beginBackground());
  }

  /** Reports that the backend has every row up to this main revision. */
  persisted(revision: number): void {
    this.#rows.release(revision);
  }

  /** Registers a watcher. Call `catchUp` afterwards. @throws MvccError "emptyWatchRange" */
  watch(request: WatchRequest, sink: WatchSink): Watch {
    return this.#watches.watch(request, sink);
  }

  /**
   * Offers the events of all writes since the last call. Call it once after each applied batch. The events of a large
   * write, and of any writes after it, are left to `catchUp`.
   * @returns true if `catchUp` must be called
   */
  deliverEvents(): boolean {
    return this.#watches.deliver();
  }

  /** Synchronously offers the events left to `catchUp`. Call it before deleting rows that those events may need. */
  finishEvents(): void {
    this.#watches.finishDelivery();
  }

  /** Runs one bounded slice of work for unsynced watchers. @returns true if it should be called again after yielding */
  catchUp(): boolean {
    return this.#watches.catchUp();
  }

  get watcherCount(): number {
    return this.#watches.size;
  }

  get unsyncedWatcherCount(): number {
    return this.#watches.unsyncedSize;
  }

  /**
   * Replaces all state with the contents of `backend`, at startup or after a snapshot has been installed. Watchers
   * continue from their current revision. The lessor must already hold the backend's leases, and no other method may be
   * called meanwhile.
   */
  async reload(options: Omit<MvccOptions, "leases" | "pause" | "beginBackground" | "watchLimits">): Promise<void> {
    this.#watches.settle();
    const finished = options.finishedCompactRevision ?? -1;
    const scheduled = Math.max(options.scheduledCompactRevision ?? -1, finished);
    const index = new KeyIndex();
    const newest = await restoreIndex({
      backend: options.backend,
      index,
      leases: this.#leases,
      pause: this.#pause,
      compactRevision: scheduled,
      saved: options.savedIndex,
      onProgress: options.onProgress,
    });
    this.#index = index;
    this.#rows = new RowReader(options.backend);
    this.#revision = Math.max(newest, scheduled, 1);
    this.#compactRevision = scheduled;
    this.#compaction = scheduled > finished ? new Compaction(index, scheduled) : undefined;
    this.#watches.restart();
  }

  #begin(): WriteTxn {
    return new WriteTxn(this, this.#leases);
  }

  #end<Response>(txn: WriteTxn, response: Response): Applied<Response> {
    if (txn.changes.length === 0) return { response, rows: [] };
    assert(
      this.#revision === txn.beginRevision,
      () => `another write finished while the write of revision ${txn.revision} was in flight`,
    );
    this.#revision = txn.revision;
    txn.settleLeases();
    this.#watches.publish(txn.changes);
    return { response, rows: txn.rowsToPersist };
  }
}
