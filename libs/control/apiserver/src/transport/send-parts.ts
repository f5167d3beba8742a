// A streamed body: the next part is encoded when the socket has drained.
import type { ServerResponse } from "node:http";
import { pipeline, Readable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { isOver } from "./client-signal.ts";
import { gzip } from "./compression.ts";
import { releasePart } from "../codec/part-buffers.ts";
import type { BodyPart } from "../request/response.ts";

export interface PartsAhead {
  /** Empty if there are no parts. */
  readonly first: Uint8Array;
  /** All parts, including the first. */
  readonly all: Iterable<BodyPart>;
}

/** Peeks at the first part, whose size shows whether the list is large. */
export async function withFirst(response: ServerResponse, parts: Iterable<BodyPart>): Promise<PartsAhead> {
  const rest = parts[Symbol.iterator]();
  for (let next = rest.next(); next.done !== true; next = rest.next()) {
    if (next.value instanceof Uint8Array) return { first: next.value, all: prefixed(next.value, rest) };
    await next.value;
    if (isOver(response)) break;
  }
  return { first: new Uint8Array(0), all: [] };
}

function* prefixed(first: Uint8Array, rest: Iterator<BodyPart>): Generator<BodyPart> {
  yield first;
  yield* { [Symbol.iterator]: () => rest };
}

/**
 * Sends all parts and ends the response. A client disconnect is not an error.
 *
 * @throws any error from encoding a part, after destroying the connection because the response is incomplete
 */
export async function sendParts(response: ServerResponse, parts: Iterable<BodyPart>): Promise<void> {
  const waiter = new DrainWaiter(response);
  try {
    for (const part of parts) {
      if (waiter.isGone) return;
      if (part instanceof Promise) await part;
      else if (part.byteLength === 0) await nextTurn();
      else if (!response.write(part, (error) => recyclePart(part, error))) await waiter.wait();
    }
    response.end();
  } catch (error) {
    response.destroy();
    throw error;
  }
}

/** Whether a response is writable and its client still connected. */
class DrainWaiter {
  isGone: boolean;
  #wake: () => void = () => undefined;

  constructor(response: ServerResponse) {
    this.isGone = isOver(response);
    response.on("drain", () => this.#wake());
    response.on("close", () => {
      this.isGone = true;
      this.#wake();
    });
    response.on("error", () => response.destroy());
  }

  /** @returns when the socket has drained or closed */
  wait(): Promise<void> {
    if (this.isGone) return Promise.resolve();
    return new Promise((resolve) => (this.#wake = resolve));
  }
}

/** Like `sendParts`, with gzip compression. */
export async function sendCompressed(response: ServerResponse, parts: Iterable<BodyPart>): Promise<void> {
  const source = Readable.from(withPauses(parts), { objectMode: true, highWaterMark: 1 });
  await new Promise<void>((resolve, reject) => {
    pipeline(source, gzip(), response, (error) => {
      if (error === undefined || error === null || isPrematureClose(error)) resolve();
      else reject(error);
    });
  });
}

/** Recycles a part's buffer. After a failed write the socket may still refer to it, so it is not reused. */
function recyclePart(part: Uint8Array, error: Error | null | undefined): void {
  if (error === undefined || error === null) releasePart(part);
}

/** An empty part means that the encoder has run for a while and should yield to the event loop. */
async function* withPauses(parts: Iterable<BodyPart>): AsyncGenerator<Uint8Array> {
  for (const part of parts) {
    if (part instanceof Promise) await part;
    else if (part.byteLength > 0) yield part;
    else await nextTurn();
  }
}

/** Whether the client disconnected or stopped reading. */
function isPrematureClose(error: Error): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === "ERR_STREAM_PREMATURE_CLOSE" || code === "ERR_STALLED_READER";
}
