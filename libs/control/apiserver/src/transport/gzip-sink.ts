// A watch as one gzip member that a client can decode after every write. No compressor is kept for the watch: each chunk
// of its initial state is deflated on its own, and later events are sent in stored blocks, which cost only a checksum.
import { setImmediate as nextTurn } from "node:timers/promises";
import { constants, crc32, deflateRawSync } from "node:zlib";
import type { StreamSink } from "../request/response.ts";

/** RFC 1952: deflate, no flags, no time, unknown system. */
const header = Uint8Array.of(0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff);
/** RFC 1951: an empty stored block. Go's decoder returns what it has only at one. */
const flushMarker = Uint8Array.of(0, 0, 0, 0xff, 0xff);
const finalBlock = Uint8Array.of(1, 0, 0, 0xff, 0xff);
const storedBlockBytesMax = 0xffff;
/** Setting up a compressor costs more than a smaller chunk saves. */
const deflatedBytesMin = 4 * 1024;
/** After this much the source pauses until the next turn of the event loop. */
const deflatedBytesPerTurnMax = 512 * 1024;

export function gzipSink(sink: StreamSink): StreamSink {
  let checksum = 0;
  let sizeBytes = 0;
  let isInitial = true;
  let deflatedBytes = 0;
  let isFull = false;
  let isYielding = false;
  let drained: (() => void) | undefined;
  const resume = (): void => {
    if (!isFull && !isYielding && !sink.signal.aborted) drained?.();
  };
  const yieldTurn = async (): Promise<void> => {
    isYielding = true;
    await nextTurn();
    isYielding = false;
    deflatedBytes = 0;
    resume();
  };
  const deflate = (chunk: Uint8Array): Uint8Array => {
    deflatedBytes += chunk.length;
    if (deflatedBytes >= deflatedBytesPerTurnMax && !isYielding) yieldTurn().catch(() => sink.abort());
    return deflateRawSync(chunk, { level: 1, finishFlush: constants.Z_SYNC_FLUSH });
  };
  sink.onDrained(() => {
    isFull = false;
    resume();
  });
  sink.write(header);
  return {
    ...sink,
    write: (chunk) => {
      checksum = crc32(chunk, checksum);
      sizeBytes = (sizeBytes + chunk.length) >>> 0;
      isFull = !sink.write(isInitial && chunk.length >= deflatedBytesMin ? deflate(chunk) : stored(chunk));
      return !isFull && !isYielding;
    },
    onDrained: (handler) => {
      drained = handler;
    },
    onStarted: () => {
      isInitial = false;
    },
    end: () => {
      const trailer = Buffer.alloc(8);
      trailer.writeUInt32LE(checksum, 0);
      trailer.writeUInt32LE(sizeBytes, 4);
      sink.write(Buffer.concat([finalBlock, trailer]));
      sink.end();
    },
  };
}

function stored(chunk: Uint8Array): Uint8Array {
  const parts: Uint8Array[] = [];
  for (let offset = 0; offset < chunk.length; offset += storedBlockBytesMax) {
    const block = chunk.subarray(offset, offset + storedBlockBytesMax);
    const [low, high] = [block.length & 0xff, block.length >> 8];
    parts.push(Uint8Array.of(0, low, high, low ^ 0xff, high ^ 0xff), block);
  }
  return Buffer.concat([...parts, flushMarker]);
}
