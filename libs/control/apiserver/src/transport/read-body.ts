// Reads one request body, within its size limit, its deadline and the memory budget. Only a complete body is passed on,
// so a request that was cut is never applied in part.
import type { IncomingMessage } from "node:http";
import {
  badRequest,
  failure,
  type FailureStatus,
  requestEntityTooLarge,
  StatusError,
  tooManyRequests,
} from "@triarch/apimachinery";
import type { Platform, PlatformTimer } from "@triarch/platform";
import { http2StreamOf } from "./deadlines.ts";
import { bodyBytesMax } from "./limits.ts";
import { anonymousOwner, type Upload, type UploadBudget } from "./upload-budget.ts";

/** Up to this size a body is charged to its source address, which spares small requests a second authentication. */
const unidentifiedBytesMax = 64 * 1024;
/** Charged for the request's own objects, so that empty uploads count too. */
const uploadOverheadBytes = 4 * 1024;

export interface ReadBodyOptions {
  readonly budget: UploadBudget;
  readonly timeoutMs: number;
  /** The name of the authenticated user, or undefined. */
  readonly identify: (request: IncomingMessage) => Promise<string | undefined>;
}

/** Gets the whole body, or a StatusError 400 | 408 | 413 | 429. */
type Done = (error: StatusError | null, body?: Buffer) => void;

const noBytes = Buffer.alloc(0);

export function readBody(platform: Platform, request: IncomingMessage, options: ReadBodyOptions, done: Done): void {
  if (Number(request.headers["content-length"]) > bodyBytesMax) done(new StatusError(tooLarge()));
  else new BodyReader(platform, request, options, done).start();
}

class BodyReader implements Upload {
  readonly #platform: Platform;
  readonly #request: IncomingMessage;
  readonly #options: ReadBodyOptions;
  readonly #declaredBytes: number | undefined;
  /** Undefined once the outcome is reported. */
  #done: Done | undefined;
  #timer: PlatformTimer | undefined;
  #owner: string;
  /** Chunks are copied here, because a chunk of one byte can keep a whole socket buffer alive. */
  #buffer = noBytes;
  #length = 0;

  constructor(platform: Platform, request: IncomingMessage, options: ReadBodyOptions, done: Done) {
    this.#platform = platform;
    const declared = request.headers["content-length"];
    this.#request = request;
    this.#options = options;
    this.#declaredBytes = declared === undefined ? undefined : Number(declared);
    this.#done = done;
    this.#owner = `address ${request.socket.remoteAddress ?? ""}`;
  }

  start(): void {
    const { timeoutMs } = this.#options;
    // Without `unref`, Node deletes and rebuilds its list of the timers of this duration for nearly every request.
    this.#timer = this.#platform.timers.after(timeoutMs, () => this.#finish(timedOut(timeoutMs))).unref();
    const onBroken = (): void => {
      if (this.#done !== undefined) this.#finish(incomplete());
    };
    this.#request.on("data", (chunk: Buffer) => this.#append(chunk));
    this.#request.on("end", () => this.#finish(this.#isComplete() ? undefined : incomplete()));
    this.#request.on("error", onBroken).on("close", onBroken);
    this.#charge(0);
  }

  evict(): void {
    const why = "too many request bodies are arriving at once; send fewer large requests in parallel, or retry later";
    this.#finish(tooManyRequests(why));
  }

  /** Node also emits `end` for an HTTP/2 stream that was reset or lost its connection. */
  #isComplete(): boolean {
    if (http2StreamOf(this.#request)?.aborted === true) return false;
    return this.#declaredBytes === undefined || this.#declaredBytes === this.#length;
  }

  #append(chunk: Buffer): void {
    const length = this.#length + chunk.length;
    if (length > bodyBytesMax) this.#finish(tooLarge());
    if (length > this.#buffer.length) this.#grow(length);
    if (this.#done === undefined) return;
    chunk.copy(this.#buffer, this.#length);
    this.#length = length;
  }

  #grow(neededBytes: number): void {
    const previous = this.#buffer;
    const capacity = Math.max(neededBytes, Math.min(previous.length * 2, this.#declaredBytes ?? bodyBytesMax));
    this.#charge(capacity);
    if (this.#done === undefined) return;
    this.#buffer = Buffer.allocUnsafe(capacity);
    previous.copy(this.#buffer, 0, 0, this.#length);
    if (previous.length <= unidentifiedBytesMax && capacity > unidentifiedBytesMax) void this.#identify();
  }

  /** Clients behind one balancer share an address, so large bodies are charged to their user. */
  async #identify(): Promise<void> {
    // The filter chain authenticates again, and reports the failure.
    const user = await this.#options.identify(this.#request).catch(() => undefined);
    this.#owner = user === undefined ? anonymousOwner : `user ${user}`;
    this.#charge(this.#buffer.length);
  }

  #charge(capacity: number): void {
    if (this.#done !== undefined) this.#options.budget.hold(this, this.#owner, capacity + uploadOverheadBytes);
  }

  /** What still arrives after a rejection is discarded. */
  #finish(rejection: FailureStatus | undefined): void {
    const done = this.#done;
    if (done === undefined) return;
    const body = this.#buffer.subarray(0, this.#length);
    this.#done = undefined;
    this.#buffer = noBytes;
    this.#timer?.cancel();
    this.#options.budget.release(this);
    if (rejection === undefined) done(null, body);
    else done(new StatusError(rejection));
  }
}

function tooLarge(): FailureStatus {
  return requestEntityTooLarge(`limit is ${bodyBytesMax}`);
}

function incomplete(): FailureStatus {
  return badRequest("the request body ended early; nothing was applied, so send the request again");
}

function timedOut(timeoutMs: number): FailureStatus {
  const why = `the request body did not arrive within ${timeoutMs / 1000} s; nothing was applied, so send the request again`;
  return failure(408, "Timeout", why);
}
