// A gRPC client for one server. It connects on demand, so the first call after the server's restart succeeds.
import { constants, type ClientHttp2Session, type IncomingHttpHeaders, type OutgoingHttpHeaders } from "node:http2";
import type { Timers } from "@triarch/base";
import { encodeFrame } from "./framing/frames.ts";
import { grpcCodes, statusOf } from "./framing/status.ts";
import { GrpcError, messagesOf, type Method } from "./protocol.ts";

export interface GrpcTarget {
  /** For errors: a URL, or the path of a socket. */
  readonly name: string;
  readonly timers: Pick<Timers, "after">;
  readonly headers?: OutgoingHttpHeaders;
  readonly requestBytesMax?: number;
  readonly responseBytesMax?: number;
  /** @param abandoned aborts if the client is closed while it connects */
  connect(abandoned: AbortSignal): ClientHttp2Session;
}

export interface CallOptions {
  /** Absent: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Cancels the call, which rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

const timerMaxMs = 2 ** 31 - 1;

export class GrpcClient {
  readonly #target: GrpcTarget;
  #session: ClientHttp2Session | undefined;
  #abandon = new AbortController();

  constructor(target: GrpcTarget) {
    this.#target = target;
  }

  /** @throws GrpcError with the server's status, or `unavailable` or `deadlineExceeded` */
  async call<Request, RequestInit, Response, ResponseInit>(
    method: Method<Request, RequestInit, Response, ResponseInit>,
    request: NoInfer<RequestInit>,
    options: CallOptions,
  ): Promise<Response> {
    let last: Response | undefined;
    for await (const response of this.stream(method, request, options)) last = response;
    if (last === undefined) throw new GrpcError(grpcCodes.internal, `${method.path} returned no message`);
    return last;
  }

  /** @throws GrpcError as `call` does */
  async *stream<Request, RequestInit, Response, ResponseInit>(
    method: Method<Request, RequestInit, Response, ResponseInit>,
    request: NoInfer<RequestInit>,
    { timeoutMs, signal }: CallOptions,
  ): AsyncGenerator<Response> {
    signal?.throwIfAborted();
    const { timers, headers: extraHeaders, requestBytesMax = Infinity, responseBytesMax } = this.#target;
    const body = method.request.encode(request);
    if (body.length > requestBytesMax) {
      const text = `grpc: trying to send message larger than max (${body.length} vs. ${requestBytesMax})`;
      throw new GrpcError(grpcCodes.resourceExhausted, text);
    }
    const headers = { ":method": "POST", ":path": method.path, "content-type": "application/grpc", te: "trailers" };
    const stream = this.#connected().request({ ...headers, ...extraHeaders });
    const fields: IncomingHttpHeaders = {};
    for (const event of ["response", "trailers"]) stream.once(event, (part: object) => Object.assign(fields, part));
    const cancelled = new AbortController();
    const cancel = (reason: unknown): void => {
      cancelled.abort(reason);
      stream.close(constants.NGHTTP2_CANCEL);
      stream.destroy();
    };
    const onAbort = (): void => cancel(signal?.reason);
    const onTimeout = (): void => cancel(this.#timedOut(method.path, timeoutMs ?? 0));
    const timer = timeoutMs === undefined ? undefined : timers.after(Math.min(timeoutMs, timerMaxMs), onTimeout);
    signal?.addEventListener("abort", onAbort, { once: true });
    try {
      stream.end(encodeFrame(body));
      for await (const bytes of messagesOf(stream, responseBytesMax)) yield method.response.decode(bytes);
    } catch (error) {
      if (!cancelled.signal.aborted) throw error instanceof GrpcError ? error : this.#unavailable(error);
    } finally {
      timer?.cancel();
      signal?.removeEventListener("abort", onAbort);
      if (!stream.closed) stream.close(constants.NGHTTP2_CANCEL);
    }
    cancelled.signal.throwIfAborted();
    const status = statusOf(fields);
    if (status === undefined) throw this.#unavailable(new Error("the connection was closed"));
    if (status.code !== grpcCodes.ok) throw new GrpcError(status.code, status.message ?? String(status.code));
  }

  /** Connects unless it is connected, and resolves when that connection has ended or failed. */
  holdConnection(connected: () => void): Promise<void> {
    const session = this.#connected();
    // A socket may accept connections that no server reads, so only a response counts.
    const ping = (): void => void session.ping((error) => error === null && connected());
    if (session.connecting) session.once("connect", ping);
    else ping();
    return new Promise((resolve) => session.once("close", resolve));
  }

  /** Calls in flight fail. A later call connects again. */
  close(): void {
    const isConnecting = this.#session?.connecting === true;
    this.#session?.destroy();
    // The session would wait for its socket to flush, which takes minutes if the host is gone.
    if (isConnecting) this.#abandon.abort();
  }

  /** As `close`, and resolves when the connection has ended. */
  async closeAndWait(): Promise<void> {
    const session = this.#session;
    if (session === undefined || session.destroyed) return;
    const closed = new Promise((resolve) => session.once("close", resolve));
    this.close();
    await closed;
  }

  #connected(): ClientHttp2Session {
    if (this.#session !== undefined && !this.#session.closed && !this.#session.destroyed) return this.#session;
    this.#abandon = new AbortController();
    const session = this.#target.connect(this.#abandon.signal);
    // Each stream reports the error too.
    session.on("error", () => undefined);
    return (this.#session = session);
  }

  #timedOut(path: string, timeoutMs: number): GrpcError {
    const message = `${this.#target.name} did not respond to "${path.split("/").at(-1)}" within ${timeoutMs / 1000} s`;
    return new GrpcError(grpcCodes.deadlineExceeded, message);
  }

  #unavailable(error: unknown): GrpcError {
    const { message, cause } = error as Error;
    const reason = cause instanceof Error ? cause.message : message;
    return new GrpcError(grpcCodes.unavailable, `cannot reach ${this.#target.name}: ${reason}`, { cause: error });
  }
}
