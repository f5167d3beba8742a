// Streams an upstream response body to the client, with backpressure.
import type { Readable } from "node:stream";
import type { StreamSink } from "../request/response.ts";

/**
 * If the upstream disconnects early, the response is aborted, so that the client sees that it is incomplete.
 * @param begin the part of the body that was already read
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
