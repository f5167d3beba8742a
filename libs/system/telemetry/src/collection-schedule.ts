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

const mib = 2 ** 20;
const garbageShareMax = 0.3;
const garbageBytesMin = 14 * mib;
/**
 * A collection costs in proportion to the heap, and a thread's work in proportion to what it allocates. Allocating this
 * many times the heap between two collections keeps them near 4 % of the thread's CPU, on a machine of any speed.
 */
const allocationsPerHeapMin = 8;
/** V8 collects after a start by itself. */
const startMs = 10_000;
/** After work, the watch caches, the Raft log and the store's history let go of it one after the other. */
export const followUpDelaysMs = [120_000, 330_000, 570_000, 660_000] as const;

export class CollectionSchedule {
  /** The least that has been seen since the last collection: with the buffers, and without. */
  #liveBytes = Number.POSITIVE_INFINITY;
  #liveHeapBytes = Number.POSITIVE_INFINITY;
  #allocatedAtCollectionBytes = 0;
  /** The times of the collections that are still to follow the last work. */
  #followUpsMs: number[] = [];

  /** @returns whether to collect now */
  isDue({ atMs, heapBytes, bufferBytes, allocatedBytes, isIdle }: HeapSample): boolean {
    if (atMs < startMs) {
      this.#allocatedAtCollectionBytes = allocatedBytes;
      return false;
    }
    const usedBytes = heapBytes + bufferBytes;
    this.#liveBytes = Math.min(this.#liveBytes, usedBytes);
    this.#liveHeapBytes = Math.min(this.#liveHeapBytes, heapBytes);
    const hasGrown = usedBytes - this.#liveBytes > Math.max(garbageBytesMin, this.#liveBytes * garbageShareMax);
    if (hasGrown && !isIdle) this.#followUpsMs = followUpDelaysMs.map((delayMs) => atMs + delayMs);
    const isAffordable =
      allocatedBytes - this.#allocatedAtCollectionBytes >= this.#liveHeapBytes * allocationsPerHeapMin;
    const isFollowUp = isIdle && this.#followUpsMs.some((dueMs) => dueMs <= atMs);
    if (!(hasGrown && isAffordable) && !isFollowUp) return false;
    this.#followUpsMs = this.#followUpsMs.filter((dueMs) => dueMs > atMs);
    this.#allocatedAtCollectionBytes = allocatedBytes;
    this.#liveBytes = Number.POSITIVE_INFINITY;
    this.#liveHeapBytes = Number.POSITIVE_INFINITY;
    return true;
  }
}
