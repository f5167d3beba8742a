// A moment on the process's monotonic clock that one thread sets and another reads, without waking it.
import type { Platform } from "@triarch/platform";

export class SharedTimestamp {
  readonly #platform: Platform;
  /** Pass it to the other thread's constructor. */
  readonly buffer: SharedArrayBuffer;
  /** Microseconds; 0 until it is first set. */
  readonly #cell: BigInt64Array;

  constructor(platform: Platform, buffer = new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT)) {
    this.#platform = platform;
    this.buffer = buffer;
    this.#cell = new BigInt64Array(buffer);
  }

  setToNow(): void {
    Atomics.store(this.#cell, 0, BigInt(Math.floor(this.#platform.clock.monotonicMs() * 1000)));
  }

  /** Infinity if it has never been set. */
  ageMs(): number {
    const setAtUs = Atomics.load(this.#cell, 0);
    return setAtUs === 0n ? Infinity : this.#platform.clock.monotonicMs() - Number(setAtUs) / 1000;
  }
}
