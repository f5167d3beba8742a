// The body of another server's answer, as fast as the client reads it.
import type { Readable } from "node:stream";
import type { StreamSink } from "../request/answer.ts";

/**
 * A server that goes away in the middle ends the answer the hard way: what came is not all there was.
 * @param begin what was read of the body already
 */
export function passBody(begin: readonly Buffer[], body: Readable, sink: StreamSink): void {
  sink.signal.addEventListener("abort", () => body.destroy());
  body.on("error", () => sink.abort());
  sink.onDrained(() => body.resume());
  for (const chunk of begin) sink.write(chunk);
  body.on("data", (chunk: Buffer) => {
    if (!sink.write(chunk)) body.pause();
  });
  body.on("end", () => sink.end());
}
