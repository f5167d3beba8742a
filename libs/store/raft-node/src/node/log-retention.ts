/**
 * Decides how much of the log to keep. Entries that the state machine has made durable are needed only by lagging
 * peers, so the last `catchUpEntries` (at most `catchUpBytesMax`) stay in memory and on disk. During a snapshot
 * transfer and for some time afterwards, up to `heldLogBytesMax` is kept, because the receiver resumes from the
 * snapshot's index. Entries that are old and that no peer is missing leave memory earlier.
 */
import { assertDefined, emptyBytes, type Clock } from "@triarch/base";
import { entriesSizeBytes } from "@triarch/raft";
import type { ConfState, Entry, MemoryStorage } from "@triarch/raft";
import type { Wal, WalSnapshot } from "@triarch/wal";
import type { RaftNodeLimits } from "../types.ts";

const sampleBytes = 64 * 1024;
/** A follower cannot see how far another has come, and relies on it to catch up within this time. */
export const staleEntryMs = 10_000;
/** This much of the log's end stays in memory at any age. */
const keptLogBytesMin = 1024 * 1024;

export class LogRetention {
  readonly #storage: MemoryStorage;
  readonly #wal: Wal;
  readonly #limits: RaftNodeLimits;
  readonly #clock: Clock;
  readonly #onFailed: (error: unknown) => void;
  #purging: Promise<void> | undefined;
  /** Configurations with the index at which each took effect. The first is the snapshot's configuration. */
  #confStates: { readonly index: number; readonly confState: ConfState }[];
  #appendedBytes = 0;
  /** `#appendedBytes` at the last compaction. */
  #compactedAtBytes = 0;
  /** The bytes that this process had appended up to each index, sampled every `sampleBytes`. */
  #samples: { readonly index: number; readonly bytes: number; readonly atMs: number }[] = [];

  constructor(parts: {
    readonly storage: MemoryStorage;
    readonly wal: Wal;
    readonly limits: RaftNodeLimits;
    readonly snapshot: WalSnapshot;
    readonly clock: Clock;
    readonly onFailed: (error: unknown) => void;
  }) {
    this.#storage = parts.storage;
    this.#wal = parts.wal;
    this.#limits = parts.limits;
    this.#clock = parts.clock;
    this.#onFailed = parts.onFailed;
    this.#confStates = [{ index: parts.snapshot.index, confState: parts.snapshot.confState }];
    this.#countReplayed();
  }

  appended(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    this.#appendedBytes += entriesSizeBytes(entries);
    // Drop the samples of earlier-term entries that this append overwrote.
    while ((this.#samples.at(-1)?.index ?? 0) >= (entries[0]?.index ?? 0)) this.#samples.pop();
    if (this.#appendedBytes - (this.#samples.at(-1)?.bytes ?? 0) >= sampleBytes) {
      this.#samples.push({ index: last.index, bytes: this.#appendedBytes, atMs: this.#clock.monotonicMs() });
    }
  }

  #countReplayed(): void {
    const [first, last] = [this.#storage.firstIndex(), this.#storage.lastIndex()];
    if (last < first) return;
    for (const entry of this.#storage.entries(first, last + 1, Number.POSITIVE_INFINITY)) this.appended([entry]);
    this.#compactedAtBytes = this.#appendedBytes;
  }

  confChanged(index: number, confState: ConfState): void {
    this.#confStates.push({ index, confState });
  }

  /** Call when a leader's snapshot has replaced the log. */
  replaced({ index, confState }: WalSnapshot): void {
    this.#confStates = [{ index, confState }];
    this.#samples = [];
  }

  /** @param index must be at or after the last snapshot */
  confStateAt(index: number): ConfState {
    const found = this.#confStates.findLast((known) => known.index <= index);
    return assertDefined(found, `no configuration is known for index ${index}`).confState;
  }

  isDue(durableIndex: number): boolean {
    return durableIndex >= this.#storage.snapshot().index + this.#entriesUntilNext();
  }

  /**
   * Compacts the log if that is due. The call is cheap otherwise.
   * @param held whether a snapshot is being sent or was sent recently
   */
  async work(durableIndex: number, held: boolean): Promise<void> {
    if (!this.isDue(durableIndex)) return;
    this.#compactedAtBytes = this.#appendedBytes;
    const { term } = this.#storage.createSnapshot(durableIndex, this.confStateAt(durableIndex), emptyBytes);
    const confState = this.confStateAt(durableIndex);
    // The next synced batch makes this marker durable. Until then, replay just starts earlier.
    await this.#wal.append({ snapshot: { index: durableIndex, term, confState }, sync: false });
    while ((this.#confStates[1]?.index ?? Number.POSITIVE_INFINITY) <= durableIndex) this.#confStates.shift();
    const compactTo = this.#compactTo(durableIndex, held);
    if (compactTo >= this.#storage.firstIndex()) this.#storage.compact(compactTo);
    this.#purge(Math.min(compactTo, this.#wal.syncedSnapshotIndex));
  }

  /**
   * Drops old entries from memory, where those of a burst would otherwise stay until as many new ones have come.
   * The WAL keeps them.
   * @param replicatedIndex returns an index up to which no peer is known to miss an entry
   */
  releaseStale(replicatedIndex: () => number): void {
    const staleBeforeMs = this.#clock.monotonicMs() - staleEntryMs;
    if ((this.#samples[0]?.atMs ?? staleBeforeMs) >= staleBeforeMs) return;
    const stale = this.#samples.findLast(
      ({ bytes, atMs }) => atMs < staleBeforeMs && this.#appendedBytes - bytes > keptLogBytesMin,
    );
    const staleIndex = Math.min(stale?.index ?? 0, this.#storage.snapshot().index);
    if (staleIndex >= this.#storage.firstIndex() && staleIndex <= replicatedIndex()) this.#storage.compact(staleIndex);
  }

  /** Compaction is also triggered by size, because a thousand entries can take a gigabyte. */
  #entriesUntilNext(): number {
    const { compactEveryEntries, compactEveryBytes } = this.#limits;
    return this.#appendedBytes - this.#compactedAtBytes >= compactEveryBytes ? 1 : compactEveryEntries;
  }

  /** Waits for pending WAL segment deletions. */
  async idle(): Promise<void> {
    await this.#purging;
  }

  /** Deleting a large file is slow, so it runs concurrently with appends. */
  #purge(index: number): void {
    if (this.#purging !== undefined) return;
    this.#purging = this.#wal
      .purge(index)
      .then(() => undefined, this.#onFailed)
      .finally(() => (this.#purging = undefined));
  }

  #compactTo(durableIndex: number, held: boolean): number {
    const { catchUpEntries, catchUpBytesMax, heldLogBytesMax } = this.#limits;
    const bytesMax = held ? heldLogBytesMax : catchUpBytesMax;
    const byCount = held ? 0 : durableIndex - catchUpEntries;
    const tooOld = this.#samples.findLastIndex(({ bytes }) => this.#appendedBytes - bytes > bytesMax);
    const byBytes = this.#samples[tooOld]?.index ?? 0;
    if (tooOld > 0) this.#samples = this.#samples.slice(tooOld);
    return Math.min(durableIndex, Math.max(0, byCount, byBytes));
  }
}
