/** A number that one thread sets and another reads, without a message. It starts at 0. */
export class SharedInteger {
  /** Pass it to the other thread's constructor. */
  readonly buffer: SharedArrayBuffer;
  readonly #cell: Int32Array;

  constructor(buffer = new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)) {
    this.buffer = buffer;
    this.#cell = new Int32Array(buffer);
  }

  get value(): number {
    return Atomics.load(this.#cell, 0);
  }

  set value(value: number) {
    Atomics.store(this.#cell, 0, value);
  }
}
