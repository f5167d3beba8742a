// A watch as one gzip member that a client can decode after every write. No compressor is kept for the watch: each chunk
// of its initial state is deflated on its own, and later events are sent in stored blocks, which cost only a checksum.
import { setImmediate as nextTurn } from "node:timers/promises";
import type { StreamSink } from "../request/response.ts";
import { deflatedBlocks, gzipHeader, GzipTrailer, storedBlocks } from "./gzip-blocks.ts";

/** Setting up a compressor costs more than a smaller chunk saves. */
const deflatedBytesMin = 4 * 1024;
/** After this much the source pauses until the next turn of the event loop. */
const deflatedBytesPerTurnMax = 512 * 1024;

export function gzipSink(sink: StreamSink): StreamSink {
  const trailer = new GzipTrailer();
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
    return deflatedBlocks(chunk);
  };
  sink.onDrained(() => {
    isFull = false;
    resume();
  });
  sink.write(gzipHeader);
  return {
    ...sink,
    write: (chunk) => {
      trailer.add(chunk);
      isFull = !sink.write(isInitial && chunk.length >= deflatedBytesMin ? deflate(chunk) : storedBlocks(chunk));
      return !isFull && !isYielding;
    },
    onDrained: (handler) => {
      drained = handler;
    },
    onStarted: () => {
      isInitial = false;
    },
    end: () => {
      sink.write(trailer.bytes());
      sink.end();
    },
  };
}
