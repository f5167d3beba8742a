// Writes a handler's response: a whole document, a list in parts, or the start of a stream.
import { internalError, tooManyRequests } from "@triarch/apimachinery";
import type { Logger } from "@triarch/telemetry";
import {
  type BodyPart,
  type DocumentResponse,
  statusResponse,
  type StreamResponse,
  type StreamSink,
  wholeBody,
} from "../request/response.ts";
import type { Activity } from "./activity.ts";
import { type ClientSignal, isOver } from "./client-signal.ts";
import { acceptsGzip, compressedBytesMin, compressedHeaders, gzipParts } from "./compression.ts";
import type { Exchange } from "./exchange.ts";
import { gzipSink } from "./gzip-sink.ts";
import { sendHead, type HeaderValue } from "./send-head.ts";
import { type PartsAhead, sendParts, withFirst } from "./send-parts.ts";
import { responseSink } from "./stream-sinks.ts";
import { warningHeaders } from "./warnings.ts";

/** Maximum concurrent streams (watches, logs). Further requests get 429. */
const streamsMax = 20_000;

interface ResponseWriterOptions {
  readonly activity: Activity;
  /** Aborts when the server gives up on its remaining requests. */
  readonly cut: AbortSignal;
  readonly isDraining: () => boolean;
  readonly logger: Logger;
}

export class ResponseWriter {
  readonly #options: ResponseWriterOptions;

  constructor(options: ResponseWriterOptions) {
    this.#options = options;
  }

  /** Ends a request whose response is invalid HTTP, such as one with a bad status code or header. */
  fail(exchange: Exchange, error: unknown): void {
    this.#options.logger.error({ id: exchange.id, error }, "failed to send a response");
    const { outgoing } = exchange;
    if (outgoing.headersSent) return void outgoing.destroy();
    for (const name of outgoing.getHeaderNames()) outgoing.removeHeader(name);
    this.send(exchange, statusResponse(internalError("failed to send the response")), []);
  }

  send(exchange: Exchange, response: DocumentResponse, warnings: readonly string[]): void {
    const { outgoing } = exchange;
    if (outgoing.headersSent || isOver(outgoing)) return;
    if (typeof response.body === "object" && "parts" in response.body) {
      return this.#sendParts(exchange, response, response.body.parts(), warnings);
    }
    const body = wholeBody(response.body);
    if (shouldCompress(exchange, body)) {
      return this.#sendParts(exchange, response, [body], warnings);
    }
    this.#writeHead(exchange, response.statusCode, warnings, {
      "content-type": response.contentType,
      "content-length": String(body.byteLength),
      ...response.headers,
    });
    outgoing.end(exchange.incoming.method === "HEAD" ? undefined : body);
  }

  #sendParts(
    exchange: Exchange,
    response: DocumentResponse,
    parts: Iterable<BodyPart>,
    warnings: readonly string[],
  ): void {
    this.#options.activity.countStream(exchange.outgoing);
    withFirst(exchange.outgoing, parts)
      .then((ahead) => this.#sendFromFirst(exchange, response, ahead, warnings))
      .catch((error: unknown) => this.fail(exchange, error));
  }

  #sendFromFirst(
    exchange: Exchange,
    response: DocumentResponse,
    { first, all }: PartsAhead,
    warnings: readonly string[],
  ): void {
    const { outgoing } = exchange;
    if (outgoing.headersSent || isOver(outgoing)) return;
    const isCompressed = shouldCompress(exchange, first);
    this.#writeHead(exchange, response.statusCode, warnings, {
      "content-type": response.contentType,
      ...response.headers,
      ...(isCompressed ? compressedHeaders : {}),
    });
    if (exchange.incoming.method === "HEAD") return void outgoing.end();
    sendParts(outgoing, isCompressed ? gzipParts(all) : all).catch((error: unknown) => {
      if (this.#options.cut.aborted) return;
      this.#options.logger.error({ error }, "list response was interrupted");
    });
  }

  stream(exchange: Exchange, response: StreamResponse, warnings: readonly string[], signal: ClientSignal): void {
    if (this.#options.activity.streams >= streamsMax) {
      return this.send(exchange, statusResponse(tooManyRequests("too many watches, please try again later")), []);
    }
    const { outgoing } = exchange;
    if (isOver(outgoing)) return;
    const type = response.contentType === "" ? {} : { "content-type": response.contentType };
    const isCompressed = response.isWatchList === true && acceptsGzip(exchange.incoming.headers);
    const headers = { ...type, ...response.headers, ...(isCompressed ? compressedHeaders : {}) };
    this.#writeHead(exchange, response.statusCode ?? 200, warnings, headers);
    outgoing.flushHeaders();
    this.#options.activity.countStream(outgoing);
    const sink = responseSink(outgoing, signal.get());
    this.run(response, isCompressed ? gzipSink(sink) : sink);
  }

  /** The headers are already sent, so a source that fails to start can only abort the connection. */
  run(response: StreamResponse, sink: StreamSink): void {
    try {
      response.run(sink);
    } catch (error) {
      this.#options.logger.error({ error }, "a stream could not start");
      sink.abort();
    }
  }

  #writeHead(
    { id, incoming, outgoing }: Exchange,
    statusCode: number,
    warnings: readonly string[],
    headers: Readonly<Record<string, string | string[]>>,
  ): void {
    const head: HeaderValue[] = ["audit-id", id];
    if (headers["cache-control"] === undefined) head.push("cache-control", "no-cache, private");
    if (this.#options.isDraining() && incoming.httpVersionMajor === 1) head.push("connection", "close");
    if (warnings.length > 0) head.push("warning", warningHeaders(warnings));
    for (const name in headers) {
      const value = headers[name];
      if (value !== undefined) head.push(name, value);
    }
    sendHead(outgoing, statusCode, head);
  }
}

function shouldCompress({ incoming }: Exchange, firstPart: Uint8Array): boolean {
  return firstPart.byteLength >= compressedBytesMin && incoming.method !== "HEAD" && acceptsGzip(incoming.headers);
}
