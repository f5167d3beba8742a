// Decides when a thread collects its old generation. Left alone on a machine with much memory, V8 waits until the heap
// is up to four times its live size, and until dead buffers take 64 MiB. It also never learns that a cache has let go
// of something while the thread was idle.

export interface HeapSample {
  /** Since the thread's start. */
  readonly atMs: number;
  /** The old generation's objects, dead ones included. */
  readonly heapBytes: number;
  readonly bufferBytes: number;
  readonly isIdle: boolean;
}

const mib = 2 ** 20;
const garbageShareMax = 0.3;
const garbageBytesMin = 8 * mib;
/** A collection takes about 1.5 ms of CPU for each MiB of heap, so this bounds its share of a core at 1.5 %. */
const spacingMsPerMib = 100;
/** V8 collects after a start by itself. */
const startMs = 30_000;
/** After work, the watch caches, the Raft log and the store's history let go of it one after the other. */
export const followUpDelaysMs = [10_000, 120_000, 330_000, 570_000, 660_000] as const;

export class CollectionSchedule {
  /** The least that has been seen since the last collection. */
  #liveBytes = Number.POSITIVE_INFINITY;
  #collectedAtMs = 0;
  /** The times of the collections that are still to follow the last work. */
  #followUpsMs: number[] = [];

  /** @returns whether to collect now */
  isDue({ atMs, heapBytes, bufferBytes, isIdle }: HeapSample): boolean {
    const usedBytes = heapBytes + bufferBytes;
    this.#liveBytes = Math.min(this.#liveBytes, usedBytes);
    if (atMs < startMs || atMs - this.#collectedAtMs < (heapBytes / mib) * spacingMsPerMib) return false;
    const hasGrown = usedBytes - this.#liveBytes > Math.max(garbageBytesMin, this.#liveBytes * garbageShareMax);
    if (hasGrown && !isIdle) this.#followUpsMs = followUpDelaysMs.map((delayMs) => atMs + delayMs);
    if (!hasGrown && !(isIdle && this.#followUpsMs.some((dueMs) => dueMs <= atMs))) return false;
    this.#followUpsMs = this.#followUpsMs.filter((dueMs) => dueMs > atMs);
    this.#collectedAtMs = atMs;
    this.#liveBytes = Number.POSITIVE_INFINITY;
    return true;
  }
}
