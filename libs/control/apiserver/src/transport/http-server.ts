// The HTTP front end: a TLS port (HTTP/2 and HTTP/1.1 by ALPN), or plain HTTP on loopback. It reads a whole
// request, passes it to the handler and writes the response. All Kubernetes logic is behind `Handle`.
// The handler has its own router, so only WebSocket handshakes pass through fastify's; see ADR 14.
//
// Lifecycle: serving -> draining (responses direct clients elsewhere; requests in flight continue) -> closed. A stream
// ends when its source ends or the drain times out.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Http2SecureServer, ServerHttp2Session } from "node:http2";
import type { Socket } from "node:net";
import { badRequest, type FailureStatus, methodNotAllowed, tooManyRequests } from "@triarch/apimachinery";
import { assertDefined, emptyBytes } from "@triarch/base";
import { StalledReaders } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import type { WebSocket } from "ws";
import type { ClientGuard } from "@triarch/pki";
import { statusResponse, type StreamResponse } from "../request/response.ts";
import { Activity } from "./activity.ts";
import { createApp, type ServerTls, transportStatus } from "./app.ts";
import { ClientSignal } from "./client-signal.ts";
import { Cohorts } from "./cohorts.ts";
import {
  closeAfterRejection,
  closeIfUnfinished,
  closeWhenIdle,
  enforceHttp1Deadlines,
  http2StreamOf,
  markSwitched,
} from "./deadlines.ts";
import { type Exchange, hasBufferedBody, openExchange, rawRequestOf, servedMethods } from "./exchange.ts";
import { defaultTransportLimits, type TransportLimits } from "./limits.ts";
import { listen, type ListenAddress, type Listeners } from "./listeners.ts";
import { certificateOf } from "./peer.ts";
import { readBody, type ReadBodyOptions } from "./read-body.ts";
import { ResponseWriter } from "./response-writer.ts";
import { webSocketSink } from "./stream-sinks.ts";
import { Tunnels } from "./tunnels.ts";
import { takeUpgrades } from "./upgrades.ts";
import { UploadBudget } from "./upload-budget.ts";
import type { Handle, Identify } from "../request/raw-request.ts";

export interface HttpServerOptions {
  readonly addresses: readonly ListenAddress[];
  readonly tls: ServerTls | undefined;
  /** Closes the connections of clients whose certificates are revoked. */
  readonly guard?: ClientGuard | undefined;
  readonly handle: Handle;
  /** Identifies the user whose memory budget a large body is charged to. Default: every client is anonymous. */
  readonly identify?: Identify;
  readonly limits?: Partial<TransportLimits> | undefined;
  readonly logger: Logger;
}

export interface HttpServer {
  readonly addresses: readonly ListenAddress[];
  /** Resolves when no client is connected, or after `withinMs`. */
  connectionsEnded(withinMs: number): Promise<void>;
  /** Stops accepting connections, sends GOAWAY to HTTP/2 sessions, and adds `Connection: close` to responses. */
  drain(): Promise<void>;
  /** Resolves when no request other than a stream is in flight, or after `withinMs`. */
  requestsEnded(withinMs: number): Promise<void>;
  /** Waits up to `withinMs` for requests and streams, then aborts the rest. */
  close(withinMs: number): Promise<void>;
}

/**
 * Maximum requests in flight, excluding streams. Beyond it, every client gets 429 with `Retry-After`. This is a last
 * resort: flow control queues at most `requestsWaitingMax` requests, so a flood should not reach this limit.
 */
const requestsInFlightMax = 8_000;
/** How long HTTP/2 sessions get to receive GOAWAY before their connections are destroyed. */
const goAwayMs = 250;

export async function startHttpServer(platform: Platform, options: HttpServerOptions): Promise<HttpServer> {
  const limits = { ...defaultTransportLimits(platform), ...options.limits };
  const app = await createApp(platform, options.tls, limits);
  const front = new HttpFront(platform, options, app, limits);
  await front.start();
  return front;
}

class HttpFront implements HttpServer {
  readonly #platform: Platform;
  readonly #options: HttpServerOptions;
  readonly #app: FastifyInstance;
  readonly #limits: TransportLimits;
  readonly #sessions = new Set<ServerHttp2Session>();
  readonly #cut = new AbortController();
  readonly #upgrades = new WeakMap<
    FastifyRequest,
    { readonly response: StreamResponse; readonly signal: ClientSignal }
  >();
  readonly #activity: Activity;
  readonly #cohorts: Cohorts;
  readonly #stalledReaders: StalledReaders;
  readonly #reading: ReadBodyOptions;
  readonly #writer: ResponseWriter;
  #listeners: Listeners | undefined;
  #draining = false;

  constructor(platform: Platform, options: HttpServerOptions, app: FastifyInstance, limits: TransportLimits) {
    this.#platform = platform;
    this.#activity = new Activity(platform);
    this.#cohorts = new Cohorts(platform.timers);
    this.#limits = limits;
    this.#stalledReaders = new StalledReaders(limits.responseStallTimeoutMs, { platform });
    this.#options = options;
    this.#app = app;
    this.#reading = {
      budget: new UploadBudget({ bytesMax: limits.uploadBytesMax, anonymousBytesMax: limits.anonymousUploadBytesMax }),
      timeoutMs: limits.requestReadTimeoutMs,
      identify: async (request) =>
        options.identify?.({ certificate: certificateOf(request), headers: request.headers }),
    };
    this.#writer = new ResponseWriter({
      activity: this.#activity,
      cut: this.#cut.signal,
      isDraining: () => this.#draining,
      logger: options.logger,
    });
  }

  get addresses(): readonly ListenAddress[] {
    return this.#listeners?.addresses ?? [];
  }

  async start(): Promise<void> {
    const app = this.#app;
    const server = app.server as unknown as Http2SecureServer;
    this.#options.guard?.watch(server, "keep");
    server.on("session", (session: ServerHttp2Session) => {
      this.#sessions.add(session);
      closeWhenIdle(this.#platform, session, this.#limits);
      session.once("close", () => {
        this.#sessions.delete(session);
        this.#activity.changed();
      });
      session.on("error", () => session.destroy());
    });
    app.setErrorHandler((error: Error & { readonly statusCode?: number }, request, reply) => {
      this.#writer.send(
        openExchange(this.#platform, request.raw, reply.raw),
        statusResponse(transportStatus(error)),
        [],
      );
    });
    app.addHook("onRequest", (request, reply) => this.#beforeUpgrade(request, reply));
    app.get("/*", { websocket: true }, (socket, request) => this.#serveWebSocket(socket, request));
    await app.ready();
    app.server.removeAllListeners("request");
    app.server.on("request", (incoming, outgoing) => this.#receive(incoming, outgoing));
    const tunnels = new Tunnels(this.#platform, { ...this.#options, cut: this.#cut.signal });
    takeUpgrades(app.server, (request, socket, head) => tunnels.take(request, { socket, head }));
    app.server.on("upgrade", (_request, socket: Socket) =>
      closeAfterRejection(this.#platform, socket, this.#limits.lingerMs),
    );
    enforceHttp1Deadlines(server, this.#limits);
    const accept = (socket: Socket): void => void server.emit("connection", socket);
    this.#listeners = await listen(this.#platform, this.#options.addresses, accept, this.#limits.connectionsMax);
  }

  async connectionsEnded(withinMs: number): Promise<void> {
    await this.#listeners?.connectionsEnded(withinMs);
  }

  async drain(): Promise<void> {
    if (this.#draining) return;
    this.#draining = true;
    await this.#listeners?.stop();
    for (const session of this.#sessions) session.close();
  }

  async requestsEnded(withinMs: number): Promise<void> {
    await this.#activity.until(({ requests, uploads }) => requests + uploads === 0, withinMs);
  }

  async close(withinMs: number): Promise<void> {
    await this.drain();
    await this.#activity.until(({ requests, streams }) => requests + streams === 0, withinMs);
    this.#cut.abort();
    await this.#activity.until(() => this.#sessions.size === 0, Math.min(withinMs, goAwayMs));
    this.#listeners?.destroyConnections();
    this.#app.server.close();
    await this.#app.close();
  }

  #receive(incoming: IncomingMessage, outgoing: ServerResponse): void {
    const exchange = openExchange(this.#platform, incoming, outgoing);
    this.#stalledReaders.watch(http2StreamOf(incoming) ?? incoming.socket);
    closeIfUnfinished(this.#platform, incoming, outgoing, this.#limits.lingerMs);
    if (!servedMethods.has(incoming.method ?? "")) return this.#reject(exchange, methodNotAllowed());
    if (incoming.url?.startsWith("/") !== true) return this.#reject(exchange, badRequest("the path must begin with /"));
    if (!hasBufferedBody(exchange)) return void this.#serve(exchange, emptyBytes);
    this.#activity.uploadStarted();
    readBody(this.#platform, incoming, this.#reading, (error, body) => {
      // `#serve` counts the request before it returns, so a graceful stop sees no gap.
      if (error === null) void this.#serve(exchange, body ?? emptyBytes);
      else this.#reject(exchange, error.status);
      this.#activity.uploadEnded();
    });
  }

  async #serve(exchange: Exchange, body: Uint8Array): Promise<void> {
    if (this.#activity.requests >= requestsInFlightMax) {
      return this.#reject(exchange, tooManyRequests("too many requests, please try again later"));
    }
    const end = this.#activity.begin();
    try {
      const signal = new ClientSignal(exchange.outgoing, this.#cut.signal);
      const raw = rawRequestOf(exchange, body, signal);
      await this.#cohorts.join(body.byteLength);
      const { response, warnings } = await this.#options.handle(raw);
      if (response.kind === "document") this.#writer.send(exchange, response, warnings);
      else if (response.kind === "stream") this.#writer.stream(exchange, response, warnings, signal);
    } catch (error) {
      this.#writer.fail(exchange, error);
    } finally {
      end();
    }
  }

  /** Rejects a request before its handler runs. The caller is an event listener, in which an exception would be fatal. */
  #reject(exchange: Exchange, status: FailureStatus): void {
    try {
      this.#writer.send(exchange, statusResponse(status), []);
    } catch (error) {
      this.#options.logger.error({ id: exchange.id, error }, "failed to send a rejection");
      exchange.outgoing.destroy();
    }
  }

  /**
   * Runs the handler before the WebSocket opens. A non-stream response is sent as plain HTTP, so clients can fall back.
   */
  async #beforeUpgrade(request: FastifyRequest, reply: FastifyReply): Promise<void> {
    const exchange = openExchange(this.#platform, request.raw, reply.raw);
    this.#stalledReaders.watch(request.raw.socket);
    const signal = new ClientSignal(request.raw.socket, this.#cut.signal);
    const { response, warnings } = await this.#options.handle(rawRequestOf(exchange, emptyBytes, signal));
    if (response.kind === "stream") {
      this.#upgrades.set(request, { response, signal });
      return;
    }
    if (response.kind === "upgrade") return response.abandon();
    reply.hijack();
    reply.raw.setHeader("connection", "close");
    this.#writer.send(exchange, response, warnings);
  }

  #serveWebSocket(socket: WebSocket, request: FastifyRequest): void {
    const { response, signal } = assertDefined(
      this.#upgrades.get(request),
      "an upgrade was accepted without a response",
    );
    this.#activity.countStream(socket);
    socket.on("error", () => socket.terminate());
    markSwitched(request.raw.socket);
    this.#writer.run(response, webSocketSink(this.#platform, socket, request.raw.socket, signal.get()));
  }
}
