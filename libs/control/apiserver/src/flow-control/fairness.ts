// API priority and fairness. It runs after authentication and before authorization. A request takes seats of its
// priority level, queues for them, or is rejected with 429. The algorithm is in @triarch/flow-control.
//
// A request holds its seats until its response is ready. A streamed list holds them until it is sent or the client
// disconnects, and a watch until its initial events are sent, both for at most `requestTimeoutMs`. Long-running
// requests (exec, logs, proxies) take no seats.
import type { UserInfo } from "@triarch/auth";
import type { Clock, Timer, Timers } from "@triarch/base";
import {
  adjustPeriodMs,
  FlowController,
  type FlowSchemaConfig,
  type FlowSchemaState,
  type PriorityLevelConfig,
  type Ticket,
} from "@triarch/flow-control";
import type { Registry as MetricsRegistry } from "@triarch/telemetry";
import type { ApiResponse, StreamResponse } from "../request/response.ts";
import type { ResourceStore } from "@triarch/api-storage";
import { builtInConfiguration } from "./built-in-configuration.ts";
import { fairnessMetrics } from "./fairness-metrics.ts";
import { LoadMonitor } from "./load-monitor.ts";
import { isLongRunning, requestTimeoutMs, waitLimitMs } from "./request-limits.ts";
import { type WorkRequest, type Costs, requestWork } from "./request-work.ts";
import { WatchCounts } from "./watch-counts.ts";

/** Total seats of all levels: the sum of kube-apiserver's limits of 400 read-only and 200 mutating requests. */
const seatsTotalDefault = 600;
/**
 * Limits on queued requests and on the size of their bodies. Beyond them, requests get 429; see @triarch/flow-control.
 */
const requestsWaitingMax = 5_000;
const waitingBytesMax = 256 * 1024 * 1024;

export interface FairRequest extends WorkRequest {
  readonly user: UserInfo;
  readonly bodyBytes: number;
  /** Aborted when the client disconnects or has received the whole response. */
  readonly signal: () => AbortSignal;
}

export interface FairnessOptions {
  readonly store: Pick<ResourceStore, "count">;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly metrics: MetricsRegistry;
  /** Default: `seatsTotalDefault`. */
  readonly seatsTotal?: number | undefined;
  /** A 32-bit shuffle-sharding seed that differs between servers. */
  readonly hashSeed: number;
}

export class Fairness {
  /** Exposed for the debug dumps. */
  readonly controller: FlowController;
  readonly #options: FairnessOptions;
  readonly #costs: Costs;
  readonly #load: LoadMonitor;
  readonly #headers = new WeakMap<FlowSchemaState, Readonly<Record<string, string>>>();
  readonly #waiters = new Map<Ticket, () => void>();
  readonly #timers = new Set<Timer>();

  constructor(options: FairnessOptions) {
    const { seatsTotal = seatsTotalDefault, hashSeed, metrics, clock, timers } = options;
    this.#options = options;
    this.#costs = { store: options.store, watches: new WatchCounts() };
    const bounds = { waitingMax: requestsWaitingMax, waitingBytesMax, hashSeed };
    this.controller = new FlowController({ seatsTotal, ...bounds });
    const onCeiling = (seats: number): void => this.#wake(this.controller.setSeatCeiling(seats, this.#nowMs()));
    this.#load = new LoadMonitor({ clock, timers, seatsTotal, onCeiling });
    const { schemas, levels } = builtInConfiguration();
    this.configure(schemas, levels);
    fairnessMetrics(metrics, this.controller);
    this.#timers.add(timers.every(adjustPeriodMs, () => this.#wake(this.controller.adjust(clock.monotonicMs()))));
  }

  configure(schemas: readonly FlowSchemaConfig[], levels: readonly PriorityLevelConfig[]): void {
    this.#wake(this.controller.configure(schemas, levels, this.#nowMs()));
  }

  /** Serves a request once it has seats. @returns the response with headers that identify its level, or a 429 */
  async run(request: FairRequest, serve: () => Promise<ApiResponse>): Promise<ApiResponse> {
    const { user, attributes, bodyBytes } = request;
    if (isLongRunning(attributes)) return serve();
    const schema = this.controller.classify(user, attributes);
    const work = requestWork(request, schema.level.requestSeatsMax, this.#costs);
    const arrival = { user, request: attributes, work, bytes: bodyBytes };
    const started: Ticket[] = [];
    const ticket = this.controller.arrive(schema, arrival, this.#nowMs(), started);
    if (started.length > 0) this.#wake(started);
    if (ticket.state === "waiting") await this.#seat(ticket, request);
    if (ticket.state === "refused") return this.#rejection(schema);
    let response: ApiResponse;
    this.#load.requestStarted(ticket.width);
    try {
      response = await serve();
    } catch (error) {
      this.#finish(ticket);
      throw error;
    } finally {
      this.#load.requestEnded(ticket.width);
    }
    return this.#leave(ticket, request, withHeaders(response, this.#headersOf(schema)));
  }

  /** Stops all timers. Requests that are still queued are released by their abort signals. */
  close(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
    this.#load.close();
  }

  #nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  /** Resolves when the ticket is dispatched, times out or is cancelled. */
  async #seat(ticket: Ticket, { query, signal: signalOf }: FairRequest): Promise<void> {
    const signal = signalOf();
    await new Promise<void>((resolve) => {
      const settle = (): void => {
        limit.cancel();
        signal.removeEventListener("abort", onGone);
        this.#waiters.delete(ticket);
        resolve();
      };
      const withdraw = (reason: "time-out" | "cancelled"): void => {
        if (ticket.state !== "waiting") return;
        this.#wake(this.controller.withdraw(ticket, reason, this.#nowMs()));
        settle();
      };
      const onGone = (): void => withdraw("cancelled");
      const limit = this.#options.timers.after(waitLimitMs(query), () => withdraw("time-out"));
      this.#waiters.set(ticket, settle);
      if (signal.aborted) onGone();
      else signal.addEventListener("abort", onGone, { once: true });
    });
  }

  #wake(started: readonly Ticket[]): void {
    for (const ticket of started) this.#waiters.get(ticket)?.();
  }

  #finish(ticket: Ticket): void {
    if (ticket.state !== "executing") return;
    const nowMs = this.#nowMs();
    const { stats, startedMs, request } = ticket;
    (request.verb === "watch" ? stats.watchStartSeconds : stats.executionSeconds).observe((nowMs - startedMs) / 1000);
    this.#wake(this.controller.finish(ticket, nowMs));
    if (!this.#isLingering(ticket)) return;
    this.#after(ticket.work.lingerMs, () => this.#wake(this.controller.release(ticket, this.#nowMs())));
  }

  #isLingering(ticket: Ticket): boolean {
    return ticket.state === "lingering";
  }

  #leave(ticket: Ticket, request: FairRequest, response: ApiResponse): ApiResponse {
    if (response.kind === "stream" && ticket.request.verb === "watch")
      return this.#startWatch(ticket, request, response);
    const isLong = response.kind === "document" && typeof response.body === "object" && "parts" in response.body;
    if (!isLong || ticket.width === 1) this.#finish(ticket);
    else onRequestEnd(request, this.#finishInTime(ticket));
    return response;
  }

  #startWatch(ticket: Ticket, request: FairRequest, response: StreamResponse): StreamResponse {
    const forget = this.#costs.watches.add(request.attributes, request.query);
    const onStarted = this.#finishInTime(ticket);
    onRequestEnd(request, () => {
      forget();
      onStarted();
    });
    const run: StreamResponse["run"] = (sink) =>
      response.run({
        ...sink,
        onStarted: () => {
          onStarted();
          sink.onStarted?.();
        },
      });
    return { ...response, run };
  }

  /** Returns a function that finishes the ticket. A slow reader keeps its seats for at most `requestTimeoutMs`. */
  #finishInTime(ticket: Ticket): () => void {
    const limit = this.#after(requestTimeoutMs, () => this.#finish(ticket));
    return () => {
      limit.cancel();
      this.#finish(ticket);
    };
  }

  #after(delayMs: number, action: () => void): Timer {
    const timer = this.#options.timers.after(delayMs, () => {
      this.#timers.delete(timer);
      action();
    });
    this.#timers.add(timer);
    return {
      cancel: () => {
        this.#timers.delete(timer);
        timer.cancel();
      },
    };
  }

  #rejection(schema: FlowSchemaState): ApiResponse {
    const retryAfter = String(schema.level.retryAfter.seconds);
    return {
      kind: "document",
      statusCode: 429,
      contentType: "text/plain; charset=utf-8",
      body: "Too many requests, please try again later.\n",
      headers: { ...this.#headersOf(schema), "retry-after": retryAfter, "x-content-type-options": "nosniff" },
    };
  }

  /** The headers carry UIDs, because not every client is allowed to see the names. */
  #headersOf(schema: FlowSchemaState): Readonly<Record<string, string>> {
    const known = this.#headers.get(schema);
    if (known !== undefined) return known;
    const headers = {
      "x-kubernetes-pf-flowschema-uid": schema.config.uid,
      "x-kubernetes-pf-prioritylevel-uid": schema.level.config.uid,
    };
    this.#headers.set(schema, headers);
    return headers;
  }
}

function withHeaders(response: ApiResponse, headers: Readonly<Record<string, string>>): ApiResponse {
  if (response.kind === "upgrade") return response;
  return { ...response, headers: response.headers === undefined ? headers : { ...headers, ...response.headers } };
}

/** Calls `action` once, when the client has received the whole response or has disconnected. */
function onRequestEnd({ signal: signalOf }: FairRequest, action: () => void): void {
  const signal = signalOf();
  if (signal.aborted) action();
  else signal.addEventListener("abort", action, { once: true });
}
