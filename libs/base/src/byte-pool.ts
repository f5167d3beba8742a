/**
 * Byte arrays cut from larger slabs. An array with a buffer of its own costs several calls of the system's allocator, and
 * an entry in a list that each garbage collection walks; a view costs neither.
 *
 * No byte is handed out twice, and nothing is given back: a slab goes with its last view. So one pool serves arrays that
 * die in about the order of their making (messages, entries of a log). One that stays holds its whole slab.
 */
const slabBytes = 64 * 1024;
/** Longer arrays get their own buffer: at most a quarter of a slab is left unused. */
const pooledBytesMax = slabBytes / 4;

export class BytePool {
  #slab = new ArrayBuffer(0);
  #freeBytes = 0;

  /** @returns zeros. Their buffer may hold other arrays: it must not be transferred or read whole. */
  take(length: number): Uint8Array {
    if (length === 0 || length > pooledBytesMax) return new Uint8Array(length);
    if (length > this.#freeBytes) {
      this.#slab = new ArrayBuffer(slabBytes);
      this.#freeBytes = slabBytes;
    }
    const bytes = new Uint8Array(this.#slab, slabBytes - this.#freeBytes, length);
    this.#freeBytes -= length;
    return bytes;
  }
}
