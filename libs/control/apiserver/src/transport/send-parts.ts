// A streamed body: the next part is encoded when the socket has drained.
import type { ServerResponse } from "node:http";
import { setImmediate as nextTurn } from "node:timers/promises";
import { isOver } from "./client-signal.ts";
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
    const part = next.value;
    if (part instanceof Promise) await part;
    else if (part.length === 0) await nextTurn();
    else return { first: part, all: prefixed(part, rest) };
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

/** Recycles a part's buffer. After a failed write the socket may still refer to it, so it is not reused. */
function recyclePart(part: Uint8Array, error: Error | null | undefined): void {
  if (error === undefined || error === null) releasePart(part);
}
