// Sends each request to a healthy server and retries it on others. A request that is not idempotent is retried only
// when it provably was not processed.
import { setMaxListeners } from "node:events";
import { connectionFailureText } from "@triarch/base";
import { fencedPathPrefix, fencedResponseHeader, fencingTokenHeader } from "@triarch/apimachinery";
import type { Clock, Rng } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { isHealthy, type Server } from "./balancer.ts";
import type { ClusterAccess } from "./cluster-access.ts";
import type { HttpResponse } from "./exchange.ts";
import { HealthMonitor } from "./health-monitor.ts";
import { backoffMs, hasTimeToRetry, RetryBudget } from "./retry-policy.ts";
import { Transport, type Lane, type OutgoingRequest } from "./transport.ts";
import { TransportError } from "./types.ts";

/** Receives the observations for a client's metrics. */
export interface ClientObserver {
  /** One request to one server has ended; `statusCode` is undefined when there was no response. */
  attempted(attempt: {
    url: string;
    method: string;
    statusCode: number | undefined;
    durationMs: number;
    isRetry: boolean;
  }): void;
  /** A retry had to wait for the retry budget. */
  retryThrottled(): void;
}

export interface HttpClientOptions {
  readonly access: ClusterAccess;
  readonly clock: Clock;
  readonly rng: Rng;
  /** Shown in the server's logs and as field manager, for example `kube-scheduler`. */
  readonly userAgent: string;
  /** The deadline of a request, including queueing and retries. Default 30 s. */
  readonly requestTimeoutMs?: number;
  /**
   * Subscribes to the servers' heartbeats instead of polling their readiness, which is cheaper for a long-running program.
   * The subscriptions keep the process alive until the client is closed.
   */
  readonly heartbeats?: boolean;
  /** How often the servers' readiness is polled. Default 500 ms. A slow request always causes a poll. */
  readonly probeIntervalMs?: number;
  readonly logger?: Logger;
  readonly observer?: ClientObserver;
}

export interface HttpRequest extends OutgoingRequest {
  /** May be sent again although an earlier attempt may have been processed. */
  readonly idempotent: boolean;
  /** The response is a `stream` that fails with its server. The deadline covers only its headers. */
  readonly streaming?: boolean;
  /** It has no deadline and gets one attempt. It still fails with its server. */
  readonly isTransfer?: boolean;
  /** Makes it a fenced write, which only a server that enforces the token accepts. */
  readonly fencingToken?: string;
  readonly signal?: AbortSignal | undefined;
}

/** `afterUnknownOutcome`: an earlier attempt may have been processed, and may be the cause of a 404 or 409. */
export type FinalResponse = HttpResponse & { readonly afterUnknownOutcome: boolean };

/** The state of one request across its attempts. */
interface Call {
  readonly request: HttpRequest;
  readonly deadlineMs: number;
  /** The servers that failed in this round, and the shortest Retry-After among their 429 responses. */
  readonly tried: Set<Server>;
  retryAfterMs?: number | undefined;
  round: number;
  lastFailure?: TransportError;
  maybeProcessed: boolean;
}

/** `lost` follows `unhealthy` when the server has been silent or without a quorum for about 2 s, and another is healthy. */
export interface ServerEvent {
  readonly url: string;
  readonly kind: "healthy" | "unhealthy" | "lost";
}

/** HTTP over all servers. */
export class HttpClient {
  readonly #platform: Platform;
  readonly #options: HttpClientOptions;
  readonly #timeoutMs: number;
  readonly #transport: Transport;
  readonly #monitor: HealthMonitor;
  readonly #budget: RetryBudget;
  readonly #serverHandlers: ((event: ServerEvent) => void)[] = [];
  readonly #suspicionHandlers: (() => void)[] = [];
  readonly #closing = new AbortController();

  constructor(platform: Platform, options: HttpClientOptions) {
    this.#platform = platform;
    const { access, clock, rng, logger } = options;
    this.#options = options;
    this.#timeoutMs = options.requestTimeoutMs ?? 30_000;
    this.#transport = new Transport(platform, options);
    this.#budget = new RetryBudget(clock);
    const notify = (event: ServerEvent): void => {
      logger?.info({ url: event.url }, `server is ${event.kind}`);
      for (const handler of this.#serverHandlers) handler(event);
    };
    this.#monitor = new HealthMonitor(platform, access.servers, {
      clock,
      rng,
      probe: (url) => this.#transport.probe(url),
      knock: (url) => this.#transport.knock(url),
      probeIntervalMs: options.probeIntervalMs,
      subscribe: options.heartbeats ? (url, handlers) => this.#transport.subscribe(url, handlers) : undefined,
      onChange: (url, healthy) => notify({ url, kind: healthy ? "healthy" : "unhealthy" }),
      onSuspicion: () => this.#suspicionHandlers.forEach((handler) => handler()),
      onLost: (url) => notify({ url, kind: "lost" }),
    });
  }

  setServers(urls: readonly string[]): void {
    this.#monitor.balancer.setServers(urls);
  }

  setAccess(access: ClusterAccess): void {
    this.#transport.setAccess(access);
    this.setServers(access.servers);
    this.#options.logger?.info({ servers: access.servers }, "reloaded kubeconfig");
  }

  servers(): readonly { readonly url: string; readonly healthy: boolean }[] {
    return this.#monitor.balancer.servers.map((server) => ({ url: server.url, healthy: isHealthy(server) }));
  }

  onServerEvent(handler: (event: ServerEvent) => void): void {
    this.#serverHandlers.push(handler);
  }

  onSuspicion(handler: () => void): void {
    this.#suspicionHandlers.push(handler);
  }

  /** @throws TransportError when no server responded in time or the outcome is unknown */
  async request(request: HttpRequest): Promise<FinalResponse> {
    this.#monitor.start();
    const deadlineMs = this.#options.clock.monotonicMs() + this.#timeoutMs;
    const call: Call = { request, deadlineMs, tried: new Set(), round: 0, maybeProcessed: false };
    for (;;) {
      await this.#transport.authenticate().catch((error: unknown) => {
        throw new TransportError((error as Error).message, !call.maybeProcessed, { cause: error });
      });
      this.#throwIfEnded(call);
      const server = this.#nextServer(call);
      if (server === undefined) {
        await this.#backOff(call);
        continue;
      }
      const outcome = await this.#attempt(call, server);
      if (!(outcome instanceof TransportError)) {
        this.#budget.succeeded({ wasRetry: call.lastFailure !== undefined });
        return { ...outcome, afterUnknownOutcome: call.maybeProcessed };
      }
      if (request.isTransfer === true) throw outcome;
      call.tried.add(server);
      call.lastFailure = outcome;
      call.maybeProcessed ||= !outcome.notSent;
      this.#throwIfEnded(call);
      if (call.maybeProcessed && !request.idempotent) throw outcome;
    }
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#monitor.close();
    await this.#transport.close();
  }

  #throwIfEnded({ request, deadlineMs, lastFailure: cause, maybeProcessed }: Call): void {
    if (this.#closing.signal.aborted) throw new TransportError("the client was closed", !maybeProcessed);
    if (request.signal?.aborted === true) {
      throw new TransportError("the request was aborted", !maybeProcessed, { cause: request.signal.reason });
    }
    if (this.#options.clock.monotonicMs() < deadlineMs) return;
    const detail = cause === undefined ? "" : `; last error: ${cause.message}`;
    throw new TransportError(`no response in ${this.#timeoutMs / 1000} s${detail}`, !maybeProcessed, { cause });
  }

  /** @returns undefined if the request must back off first */
  #nextServer(call: Call): Server | undefined {
    const { balancer } = this.#monitor;
    const server = balancer.pick(call.tried);
    if (server === undefined || call.lastFailure === undefined) return server;
    const remainingMs = call.deadlineMs - this.#options.clock.monotonicMs();
    if (!hasTimeToRetry({ remainingMs, timeoutMs: this.#timeoutMs })) return undefined;
    if (!isHealthy(server) && balancer.servers.some(isHealthy)) return undefined;
    if (this.#budget.trySpend()) return server;
    this.#options.observer?.retryThrottled();
    return undefined;
  }

  async #backOff(call: Call): Promise<void> {
    const { clock, rng } = this.#options;
    const waitMs = Math.min(backoffMs(call.round, call.retryAfterMs ?? 0, rng), call.deadlineMs - clock.monotonicMs());
    const signal = AbortSignal.any([this.#closing.signal, call.request.signal ?? []].flat());
    call.round += 1;
    call.retryAfterMs = undefined;
    call.tried.clear();
    await this.#platform.timers.sleep(Math.max(waitMs, 1), { signal }).catch(() => undefined);
  }

  async #attempt(call: Call, server: Server): Promise<HttpResponse | TransportError> {
    const { clock, observer } = this.#options;
    const startedAtMs = clock.monotonicMs();
    const outcome = await this.#exchange(call.request, server, call.deadlineMs - startedAtMs);
    const failed = outcome instanceof TransportError;
    observer?.attempted({
      url: server.url,
      method: call.request.method,
      statusCode: failed ? undefined : outcome.statusCode,
      durationMs: clock.monotonicMs() - startedAtMs,
      isRetry: call.lastFailure !== undefined,
    });
    if (failed) return outcome;
    const { statusCode, headers, body } = outcome;
    if (call.request.fencingToken !== undefined && isUnknownPath(outcome))
      return new TransportError(`${server.url} does not support fenced writes`, true);
    if (statusCode === 401) this.#transport.expireCredentials();
    if ((statusCode !== 503 && statusCode !== 429) || headers["retry-after"] === undefined) return outcome;
    // The server did not process the request. That may concern one resource only, so a probe decides about its health.
    const seconds = Number(headers["retry-after"]);
    if (statusCode === 503) this.#monitor.probeSoon(server);
    else call.retryAfterMs = Math.min(call.retryAfterMs ?? Infinity, seconds >= 0 ? seconds * 1_000 : 1_000);
    return new TransportError(`${server.url} returned ${statusCode}: ${body.toString("utf8", 0, 300)}`, true);
  }

  /** Sends the request once. The deadline, the caller's signal and the health monitor can each abort it. */
  async #exchange(request: HttpRequest, server: Server, timeoutMs: number): Promise<HttpResponse | TransportError> {
    const monitor = this.#monitor;
    const exchange = this.#transport.send(server.url, laneOf(request), withFence(request));
    const untrack = monitor.track(server, exchange.abort, () => {
      if (exchange.responding && request.idempotent) return "resumable";
      return request.idempotent || !exchange.sent ? "retryable" : "unrepeatable";
    });
    const cancel = (): void => exchange.abort(new Error("the request was aborted"));
    const release = (): void => {
      untrack();
      request.signal?.removeEventListener("abort", cancel);
    };
    if (request.signal !== undefined) setMaxListeners(0, request.signal);
    request.signal?.addEventListener("abort", cancel);
    // Timers may fire a millisecond early.
    const expire = (): void => exchange.abort(new Error("the request timed out"));
    const deadline = request.isTransfer
      ? undefined
      : this.#platform.timers.after(Math.max(0, Math.ceil(timeoutMs)) + 2, expire);
    const slow = this.#platform.timers.after(monitor.slowAfterMs, () => monitor.probeSoon(server));
    try {
      const response = await exchange.response;
      monitor.heardFrom(server);
      if (response.stream === undefined || response.stream.destroyed) release();
      else response.stream.once("close", release);
      return response;
    } catch (error) {
      release();
      if (!exchange.aborted) monitor.suspect(server);
      return new TransportError(`${server.url}: ${connectionFailureText(error)}`, !exchange.sent, { cause: error });
    } finally {
      deadline?.cancel();
      slow.cancel();
    }
  }
}

function withFence(request: HttpRequest): OutgoingRequest {
  const { fencingToken, path, headers } = request;
  if (fencingToken === undefined) return request;
  return { ...request, path: fencedPathPrefix + path, headers: { ...headers, [fencingTokenHeader]: fencingToken } };
}

/** How a server without fencing responds to a fenced write. The caller must not take that for a missing object. */
function isUnknownPath({ statusCode, headers }: HttpResponse): boolean {
  return [403, 404, 405].includes(statusCode) && headers[fencedResponseHeader] === undefined;
}

/** Leases carry leader election and node heartbeats, which must not queue behind a component's other requests. */
function laneOf({ streaming, path }: HttpRequest): Lane {
  if (streaming === true) return "stream";
  return path.startsWith("/apis/coordination.k8s.io/") ? "lease" : "request";
}
