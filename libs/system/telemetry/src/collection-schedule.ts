// Decides when a thread collects its old generation. Left alone on a machine with much memory, V8 waits until the heap
// is up to four times its live size, and until dead buffers take 64 MiB. It also never learns that a cache has let go
// of something while the thread was idle.

export interface HeapSample {
  /** Since the thread's start. */
  readonly atMs: number;
  /** The old generation's objects, dead ones included. */
  readonly heapBytes: number;
  readonly bufferBytes: number;
  /** All that the thread has ever allocated on its heap. */
  readonly allocatedBytes: number;
  readonly isIdle: boolean;
}

/** A collection is due when the garbage has passed both of its limits, and the thread has passed both of its minimums. */
interface Pace {
  /** Of the live size. */
  readonly garbageShare: number;
  readonly garbageBytes: number;
  /** What the thread allocates between two collections, as a multiple of its heap. */
  readonly allocationsPerHeapMin: number;
  readonly msPerHeapMibMin: number;
}

const mib = 2 ** 20;
/** A collection costs in proportion to the heap, and a thread's work in proportion to what it allocates. */
const paces: readonly Pace[] = [
  // Near 4 % of the thread's CPU, on a machine of any speed.
  { garbageShare: 0.3, garbageBytes: 14 * mib, allocationsPerHeapMin: 8, msPerHeapMibMin: 0 },
  // About 1 % of a core. At the first pace alone, the nine threads of a moderately busy server hold 100 MiB of garbage.
  { garbageShare: 0.1, garbageBytes: 4 * mib, allocationsPerHeapMin: 2, msPerHeapMibMin: 200 },
];
/** V8 collects after a start by itself. */
const startMs = 10_000;
/** After work, the watch caches, the Raft log and the store's history let go of it one after the other. */
export const followUpDelaysMs = [120_000, 330_000, 570_000, 660_000] as const;

export class CollectionSchedule {
  /** The least that has been seen since the last collection: with the buffers, and without. */
  #liveBytes = Number.POSITIVE_INFINITY;
  #liveHeapBytes = Number.POSITIVE_INFINITY;
  #lastCollection = { atMs: 0, allocatedBytes: 0 };
  /** The times of the collections that are still to follow the last work. */
  #followUpsMs: number[] = [];

  /** @returns whether to collect now */
  isDue(sample: HeapSample): boolean {
    const { atMs, heapBytes, bufferBytes, allocatedBytes, isIdle } = sample;
    if (atMs < startMs) {
      this.#lastCollection = { atMs, allocatedBytes };
      return false;
    }
    const usedBytes = heapBytes + bufferBytes;
    this.#liveBytes = Math.min(this.#liveBytes, usedBytes);
    this.#liveHeapBytes = Math.min(this.#liveHeapBytes, heapBytes);
    const exceeded = paces.filter(
      (pace) => usedBytes - this.#liveBytes > Math.max(pace.garbageBytes, this.#liveBytes * pace.garbageShare),
    );
    if (exceeded.length > 0 && !isIdle) this.#followUpsMs = followUpDelaysMs.map((delayMs) => atMs + delayMs);
    const isFollowUp = isIdle && this.#followUpsMs.some((dueMs) => dueMs <= atMs);
    if (!exceeded.some((pace) => this.#isAffordable(pace, sample)) && !isFollowUp) return false;
    this.#followUpsMs = this.#followUpsMs.filter((dueMs) => dueMs > atMs);
    this.#lastCollection = { atMs, allocatedBytes };
    this.#liveBytes = Number.POSITIVE_INFINITY;
    this.#liveHeapBytes = Number.POSITIVE_INFINITY;
    return true;
  }

  #isAffordable(pace: Pace, { atMs, allocatedBytes }: HeapSample): boolean {
    const last = this.#lastCollection;
    return (
      allocatedBytes - last.allocatedBytes >= this.#liveHeapBytes * pace.allocationsPerHeapMin &&
      atMs - last.atMs >= (this.#liveHeapBytes / mib) * pace.msPerHeapMibMin
    );
  }
}
