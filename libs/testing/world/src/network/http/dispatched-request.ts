// One of undici's requests, sent with Node's HTTP client. It is also the controller that the handler gets.
import { request as httpRequest, type ClientRequest, type IncomingMessage, type OutgoingHttpHeaders } from "node:http";
import { Readable } from "node:stream";
import type { DispatcherOptions } from "@triarch/platform";
import { errors, type Dispatcher } from "undici";
import type { BaseSocket } from "../tcp/base-socket.ts";
import { releaseParserAfterEnd } from "./native-state.ts";

/** undici's defaults. */
const responseTimeoutMsDefault = 300_000;
const keepAliveMs = { default: 4_000, max: 600_000, threshold: 2_000 };

type Options = Omit<DispatcherOptions, keyof Dispatcher.DispatchOptions> &
  Dispatcher.DispatchOptions & { readonly servername?: string };

/** If neither is called, the connection closes. */
interface ConnectionObserver {
  readonly onFree: (keepAliveMs: number) => void;
  readonly onUpgrade: () => void;
}

export class DispatchedRequest implements Dispatcher.DispatchController {
  aborted = false;
  paused = false;
  reason: Error | null = null;
  rawHeaders: Buffer[] | null = null;
  readonly #origin: URL;
  readonly #options: Options;
  readonly #handler: Dispatcher.DispatchHandler;
  #socket: BaseSocket | undefined;
  #request: ClientRequest | undefined;
  #response: IncomingMessage | undefined;
  #isSettled = false;

  constructor(origin: URL, options: Options, handler: Dispatcher.DispatchHandler) {
    this.#origin = origin;
    this.#options = options;
    this.#handler = handler;
  }

  get servername(): string | undefined {
    return this.#options.servername;
  }

  /** @param socket is connected, and has no other request */
  send(socket: BaseSocket, { onFree, onUpgrade }: ConnectionObserver): void {
    this.#guard(() => {
      this.#handler.onRequestStart?.(this, {});
      if (!this.aborted) this.#request = this.#createRequest(socket);
    });
    const request = this.#request;
    if (request === undefined) return onFree(this.#keepAliveMs());
    this.#socket = socket;
    releaseParserAfterEnd(socket.task, request);
    socket.setTimeout(this.#options.headersTimeout ?? responseTimeoutMsDefault).on("timeout", this.#onTimeout);
    socket.once("free", () => {
      socket.off("timeout", this.#onTimeout);
      onFree(this.#keepAliveMs());
    });
    request.on("error", this.#onError).on("response", (response) => this.#onResponse(socket, response));
    request.on("upgrade", (response, upgraded, head) => {
      this.#isSettled = true;
      socket.setTimeout(0).off("timeout", this.#onTimeout);
      if (head.length > 0) socket.unshift(head);
      onUpgrade();
      this.#handler.onRequestUpgrade?.(this, response.statusCode ?? 0, this.#headersOf(response), upgraded);
    });
    this.#writeBody(request);
  }

  pause(): void {
    this.paused = true;
    this.#response?.pause();
  }

  resume(): void {
    if (!this.paused) return;
    this.paused = false;
    this.#response?.resume();
    if (!this.#isSettled && this.#response?.complete === false) this.#socket?.setTimeout(this.#bodyTimeoutMs);
  }

  abort(reason: Error = new errors.RequestAbortedError()): void {
    if (this.#isSettled || this.#socket?.task.hasEnded === true) return;
    this.#isSettled = true;
    this.aborted = true;
    this.reason = reason;
    this.#request?.destroy();
    this.#handler.onResponseError?.(this, reason);
  }

  #createRequest(socket: BaseSocket): ClientRequest {
    const { method, path, headers, upgrade } = this.#options;
    const connection = upgrade ? { connection: "upgrade", upgrade: String(upgrade) } : { connection: "keep-alive" };
    return httpRequest({
      method,
      path,
      headers: { host: this.#origin.host, ...connection, ...outgoingHeadersOf(headers) },
      createConnection: () => socket,
    });
  }

  #writeBody(request: ClientRequest): void {
    const { body } = this.#options;
    if (body === undefined || body === null) return void request.end();
    if (typeof body === "string" || body instanceof Uint8Array) {
      if (body.length > 0) request.setHeader("content-length", Buffer.byteLength(body));
      return void request.end(body);
    }
    if (!request.hasHeader("content-length")) request.setHeader("transfer-encoding", "chunked");
    const source = body instanceof Readable ? body : Readable.from(body as Iterable<unknown>);
    source.on("error", (error) => this.abort(error)).pipe(request);
    request.once("close", () => source.destroy());
  }

  #onResponse(socket: BaseSocket, response: IncomingMessage): void {
    const { maxResponseSize = -1 } = this.#options;
    let sizeBytes = 0;
    this.#response = response;
    socket.setTimeout(this.#bodyTimeoutMs);
    response.on("error", this.#onError).on("data", (chunk: Buffer) => {
      sizeBytes += chunk.length;
      if (maxResponseSize >= 0 && sizeBytes > maxResponseSize) this.abort(new errors.ResponseExceededMaxSizeError());
      this.#guard(() => this.#handler.onResponseData?.(this, chunk));
    });
    response.on("end", () => {
      if (this.#isSettled) return;
      this.#isSettled = true;
      this.#handler.onResponseEnd?.(this, response.trailers);
    });
    const { statusCode = 0, statusMessage } = response;
    this.#guard(() => this.#handler.onResponseStart?.(this, statusCode, this.#headersOf(response), statusMessage));
  }

  /** Node reports an orderly close in the middle of an exchange as a reset that no system call caused. */
  readonly #onError = (error: NodeJS.ErrnoException): void => {
    const isClosed = error.code === "ECONNRESET" && error.syscall === undefined;
    this.abort(isClosed ? new errors.SocketError("other side closed") : error);
  };

  readonly #onTimeout = (): void => {
    if (this.#response === undefined) this.abort(new errors.HeadersTimeoutError());
    else if (!this.paused) this.abort(new errors.BodyTimeoutError());
  };

  /** An error that the handler throws aborts the request. */
  #guard(callHandler: () => void): void {
    try {
      if (!this.#isSettled) callHandler();
    } catch (error) {
      this.abort(error as Error);
    }
  }

  /** Unlike Node, undici keeps a repeated header as an array. */
  #headersOf({ rawHeaders, headersDistinct }: IncomingMessage): Record<string, string | string[] | undefined> {
    this.rawHeaders = rawHeaders.map((part) => Buffer.from(part, "latin1"));
    return Object.fromEntries(
      Object.entries(headersDistinct).map(([name, values]) => [name, values?.length === 1 ? values[0] : values]),
    );
  }

  get #bodyTimeoutMs(): number {
    return this.#options.bodyTimeout ?? responseTimeoutMsDefault;
  }

  #keepAliveMs(): number {
    const { keepAliveTimeout, keepAliveMaxTimeout, keepAliveTimeoutThreshold } = this.#options;
    const hintSeconds = /timeout=(\d+)/.exec(String(this.#response?.headers["keep-alive"]))?.[1];
    if (hintSeconds === undefined) return keepAliveTimeout ?? keepAliveMs.default;
    const hintMs = Number(hintSeconds) * 1_000 - (keepAliveTimeoutThreshold ?? keepAliveMs.threshold);
    return Math.min(hintMs, keepAliveMaxTimeout ?? keepAliveMs.max);
  }
}

/** undici takes an object, an iterable of pairs, or an array of alternating names and values. */
function outgoingHeadersOf(headers: Options["headers"]): OutgoingHttpHeaders {
  const given = headers ?? {};
  const parts: unknown[] = (Symbol.iterator in given ? [...given] : Object.entries(given)).flat();
  const result: Record<string, string[]> = {};
  for (let offset = 0; offset < parts.length; offset += 2) {
    const value = parts[offset + 1];
    if (value !== undefined) (result[String(parts[offset]).toLowerCase()] ??= []).push(...[value].flat().map(String));
  }
  return Object.fromEntries(
    Object.entries(result).map(([name, values]) => [name, values.length === 1 ? values[0] : values]),
  );
}
