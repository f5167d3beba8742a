// A moment on the machine's monotonic clock that one thread sets and another reads, without waking it.

export class SharedTimestamp {
  /** Pass it to the other thread's constructor. */
  readonly buffer: SharedArrayBuffer;
  /** Nanoseconds; 0 until it is first set. */
  readonly #cell: BigInt64Array;

  constructor(buffer = new SharedArrayBuffer(BigInt64Array.BYTES_PER_ELEMENT)) {
    this.buffer = buffer;
    this.#cell = new BigInt64Array(buffer);
  }

  setToNow(): void {
    Atomics.store(this.#cell, 0, process.hrtime.bigint());
  }

  /** Infinity if it has never been set. */
  ageMs(): number {
    const setAtNs = Atomics.load(this.#cell, 0);
    return setAtNs === 0n ? Infinity : Number(process.hrtime.bigint() - setAtNs) / 1e6;
  }
}
