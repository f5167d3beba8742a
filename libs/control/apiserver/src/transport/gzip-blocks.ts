// Builds a gzip stream from chunks that are compressed independently, so that each gets the method that suits it, and no
// compressor's memory is held between two of them.
import { promisify } from "node:util";
import { constants, crc32, deflateRaw, deflateRawSync, type ZlibOptions } from "node:zlib";

/** RFC 1952: deflate, no flags, no time, unknown system. */
export const gzipHeader = Uint8Array.of(0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff);
/** RFC 1951: an empty stored block. Go's decoder returns what it has only at one. */
const flushMarker = Uint8Array.of(0, 0, 0, 0xff, 0xff);
const finalBlock = Uint8Array.of(1, 0, 0, 0xff, 0xff);
const storedBlockBytesMax = 0xffff;
/** On objects, zlib's level 3 takes about as long as its level 1, whose output is up to twice that of Go's. */
const fast = { level: 3, finishFlush: constants.Z_SYNC_FLUSH } as const;
const sample = { slices: 4, sliceBytes: 2 * 1024 };
/** Base64 of random bytes shrinks to 0.76, by its alphabet alone. Objects shrink to less than 0.4. */
const shrinksTo = { byAlphabet: 0.7, notAtAll: 0.95 };
const deflateInPool = promisify(deflateRaw);

/** The checksum and the size of what a stream has had so far. */
export class GzipTrailer {
  #checksum = 0;
  #sizeBytes = 0;

  add(chunk: Uint8Array): void {
    this.#checksum = crc32(chunk, this.#checksum);
    this.#sizeBytes = (this.#sizeBytes + chunk.length) >>> 0;
  }

  /** Ends the stream. */
  bytes(): Uint8Array {
    const trailer = Buffer.alloc(8);
    trailer.writeUInt32LE(this.#checksum, 0);
    trailer.writeUInt32LE(this.#sizeBytes, 4);
    return Buffer.concat([finalBlock, trailer]);
  }
}

export function deflatedBlocks(chunk: Uint8Array): Uint8Array {
  const method = methodFor(chunk);
  return method === undefined ? storedBlocks(chunk) : deflateRawSync(chunk, method);
}

/** `deflatedBlocks` on a thread of Node's pool. The chunk must not change until the result is there. */
export async function deflatedBlocksLater(chunk: Uint8Array): Promise<Uint8Array> {
  const method = methodFor(chunk);
  // Each buffer of output that fills up costs another trip to the pool.
  return method === undefined
    ? storedBlocks(chunk)
    : deflateInPool(chunk, { ...method, chunkSize: outputBytes(chunk, method) });
}

export function storedBlocks(chunk: Uint8Array): Uint8Array {
  const parts: Uint8Array[] = [];
  for (let offset = 0; offset < chunk.length; offset += storedBlockBytesMax) {
    const block = chunk.subarray(offset, offset + storedBlockBytesMax);
    const [low, high] = [block.length & 0xff, block.length >> 8];
    parts.push(Uint8Array.of(0, low, high, low ^ 0xff, high ^ 0xff), block);
  }
  return Buffer.concat([...parts, flushMarker]);
}

/**
 * Keys and Helm's releases have no repetitions, and the search for them takes ten times as long as in an ordinary object.
 * @returns undefined if the chunk does not shrink
 */
function methodFor(chunk: Uint8Array): ZlibOptions | undefined {
  const strideBytes = Math.floor(chunk.length / sample.slices);
  if (strideBytes < 4 * sample.sliceBytes) return fast;
  const starts = Array.from({ length: sample.slices }, (_, index) => index * strideBytes + (strideBytes >> 1));
  const probe = Buffer.concat(starts.map((start) => chunk.subarray(start, start + sample.sliceBytes)));
  const ratio = deflateRawSync(probe, fast).length / probe.length;
  if (ratio > shrinksTo.notAtAll) return undefined;
  return ratio > shrinksTo.byAlphabet ? { ...fast, strategy: constants.Z_HUFFMAN_ONLY } : fast;
}

function outputBytes({ length }: Uint8Array, method: ZlibOptions): number {
  return Math.max(constants.Z_DEFAULT_CHUNK, method === fast ? length >> 2 : length);
}
