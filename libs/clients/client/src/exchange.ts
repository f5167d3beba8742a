// One HTTP request and its response. Unlike undici's own `request`, it can be aborted while it is queued or connecting,
// and it knows whether the request was written to a socket.
import { Readable } from "node:stream";
import type { Dispatcher } from "undici";

/** Largest response that is buffered. */
const responseBytesMax = 512 * 1024 * 1024;

export interface HttpResponse {
  readonly statusCode: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** Empty when `stream` is set. */
  readonly body: Buffer;
  /** The body of a 200 or 206 response to a streaming request. */
  readonly stream?: Readable;
}

/** An undici handler that settles `response`. */
export class Exchange implements Dispatcher.DispatchHandler {
  readonly #result = Promise.withResolvers<HttpResponse>();
  readonly response = this.#result.promise;
  /** Notified when the request is written, and once when the pool has finished with it. */
  observer: { started(): void; ended(): void } | undefined;
  readonly #streaming: boolean;
  readonly #chunks: Buffer[] = [];
  #sizeBytes = 0;
  #head: Pick<HttpResponse, "statusCode" | "headers"> = { statusCode: 0, headers: {} };
  #controller: Dispatcher.DispatchController | undefined;
  #stream: Readable | undefined;
  #abortReason: Error | undefined;
  #ended = false;

  constructor(options: { readonly streaming: boolean }) {
    this.#streaming = options.streaming;
  }

  /** False: no byte of the request has left this process. */
  get sent(): boolean {
    return this.#controller !== undefined;
  }

  /** The response headers have arrived. */
  get responding(): boolean {
    return this.#head.statusCode !== 0;
  }

  get aborted(): boolean {
    return this.#abortReason !== undefined;
  }

  /** Fails the response or its stream immediately. A request that is still queued will never be sent. */
  readonly abort = (reason: Error): void => {
    if (this.aborted) return;
    this.#abortReason = reason;
    this.#fail(reason);
    if (!this.#ended) this.#controller?.abort(reason);
  };

  onRequestStart(controller: Dispatcher.DispatchController): void {
    // Throwing withdraws the request and keeps the connection; `controller.abort` would close it.
    if (this.#abortReason !== undefined) throw this.#abortReason;
    if (!this.sent) this.observer?.started();
    this.#controller = controller;
  }

  onResponseStart(
    controller: Dispatcher.DispatchController,
    statusCode: number,
    headers: HttpResponse["headers"],
  ): void {
    this.#head = { statusCode, headers };
    if (!this.#streaming || (statusCode !== 200 && statusCode !== 206)) return;
    this.#stream = new Readable({ read: () => controller.resume() });
    // The consumer gets the error when it iterates, which may begin later.
    this.#stream.on("error", () => undefined).once("close", () => this.abort(new Error("the stream was closed")));
    this.#result.resolve({ statusCode, headers, body: Buffer.alloc(0), stream: this.#stream });
  }

  onResponseData(controller: Dispatcher.DispatchController, chunk: Buffer): void {
    if (this.#stream !== undefined) {
      if (!this.#stream.push(chunk)) controller.pause();
      return;
    }
    this.#chunks.push(chunk);
    this.#sizeBytes += chunk.length;
    if (this.#sizeBytes > responseBytesMax) this.abort(new Error(`the response exceeds ${responseBytesMax} bytes`));
  }

  onResponseEnd(): void {
    this.#end();
    if (this.#stream === undefined) this.#result.resolve({ ...this.#head, body: Buffer.concat(this.#chunks) });
    else this.#stream.push(null);
  }

  onResponseError(_controller: Dispatcher.DispatchController, error: Error): void {
    this.#end();
    this.#fail(error);
  }

  #end(): void {
    if (!this.#ended) this.observer?.ended();
    this.#ended = true;
  }

  #fail(error: Error): void {
    this.#result.reject(error);
    this.#stream?.destroy(error);
  }
}
