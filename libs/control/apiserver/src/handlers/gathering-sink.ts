// Joins the first events of a watch into large chunks. Each write to a response costs more than encoding a cached object,
// and makes its own HTTP chunk or frame.
import type { StreamSink } from "../request/response.ts";

const chunkBytes = 64 * 1024;

/** One event, whole or in pieces. */
export type EventBytes = Uint8Array | readonly Uint8Array[];

export class GatheringSink {
  readonly #sink: StreamSink;
  #isGathering: boolean;
  #pieces: Uint8Array[] = [];
  #sizeBytes = 0;

  constructor(sink: StreamSink) {
    this.#sink = sink;
    this.#isGathering = sink.isByteStream === true;
  }

  get isGathering(): boolean {
    return this.#isGathering;
  }

  /** The bytes must not change afterwards. @returns as `StreamSink.write` */
  write(event: EventBytes): boolean {
    if (event instanceof Uint8Array && !this.#isGathering) return this.#sink.write(event);
    for (const piece of event instanceof Uint8Array ? [event] : event) {
      this.#pieces.push(piece);
      this.#sizeBytes += piece.length;
    }
    return (this.#isGathering && this.#sizeBytes < chunkBytes) || this.#flush();
  }

  /** Sends what it holds, and every later event at once. */
  stopGathering(): void {
    this.#isGathering = false;
    if (this.#sizeBytes > 0) this.#flush();
  }

  #flush(): boolean {
    const chunk = Buffer.concat(this.#pieces, this.#sizeBytes);
    this.#pieces = [];
    this.#sizeBytes = 0;
    return this.#sink.write(chunk);
  }
}
