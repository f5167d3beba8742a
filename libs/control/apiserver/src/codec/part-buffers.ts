// A pool of buffers for the parts of long bodies. Without it, a 50 MB list allocates 200 off-heap buffers that the
// garbage collector must track. Returning a part is optional: after a client disconnects, its parts are collected as
// usual.

/** A part is about this large. */
export const listPartBytes = 256 * 1024;
/** Leaves space for the end of a list. A larger part gets its own buffer. */
const bufferBytes = listPartBytes + 64 * 1024;
/** Smaller parts do not use a pooled buffer. */
const pooledBytesMin = listPartBytes / 4;
/** Maximum pooled buffers, 5 MiB in total. Further returned buffers are left to the garbage collector. */
const spareBuffersMax = 16;

const spare: Buffer[] = [];
/** A part may also be the bytes of a cached object, which must never be overwritten. */
const pooled = new WeakSet<ArrayBufferLike>();

/** Concatenates the pieces. The caller owns the result until it calls `releasePart`. */
export function joined(pieces: readonly Uint8Array[], sizeBytes: number): Uint8Array {
  if (sizeBytes < pooledBytesMin || sizeBytes > bufferBytes) return Buffer.concat(pieces, sizeBytes);
  const buffer = spare.pop() ?? Buffer.allocUnsafeSlow(bufferBytes);
  pooled.add(buffer.buffer);
  let at = 0;
  for (const piece of pieces) {
    buffer.set(piece, at);
    at += piece.length;
  }
  return buffer.subarray(0, at);
}

/** Returns a part's buffer to the pool, after the operating system has accepted the data or it was copied. */
export function releasePart(part: Uint8Array): void {
  if (!pooled.delete(part.buffer) || spare.length >= spareBuffersMax) return;
  spare.push(Buffer.from(part.buffer as ArrayBuffer));
}
