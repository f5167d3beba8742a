// Connections and credentials. Each server has a separate pool for each lane, so that no kind of traffic waits for another.
import type { Readable } from "node:stream";
import type { SecureContext } from "node:tls";
import { Pool, ProxyAgent, type Dispatcher } from "undici";
import { heartbeatsContentType, heartbeatsParameter } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { ClusterAccess } from "./cluster-access.ts";
import { CredentialSource, type Credentials } from "./credentials.ts";
import { Exchange } from "./exchange.ts";
import type { ProbeResult } from "./health-monitor.ts";
import type { HeartbeatHandlers } from "./heartbeats.ts";
import { RequestQueue } from "./request-queue.ts";
import { tcpAddressOf } from "./tcp-address.ts";

/** Connections per server. Further requests wait for one, within their deadline. */
const connectionsMax = { request: 64, lease: 64, stream: 8_192, probe: 2 } as const;
/** A probe times out after 5 s, counted in ticks so that a pause of this process is not blamed on the server. */
const probeTickMs = 100;
const probeTicksMax = 50;
/** A later response would be to a repeated SYN, and show no distance. */
const knockTimeoutMs = 1_000;
/** Well within the time after which an idle connection is closed. */
const leaseWarmUpMs = 10_000;
/** TCP keep-alive ends a watch whose connection is half-open. */
const socketOptions = { timeout: 10_000, keepAlive: true, keepAliveInitialDelay: 15_000 } as const;

export type Lane = keyof typeof connectionsMax;

export interface OutgoingRequest {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly body?: string | Uint8Array | undefined;
  /** In place of `body`. It can be sent only once. */
  readonly upload?: Readable | undefined;
}

interface Server {
  readonly origin: string;
  readonly pathPrefix: string;
  readonly queues: Partial<Record<Lane, RequestQueue>>;
  /** Infinity while a warm-up is in flight. */
  warmUpDueMs: number;
}

interface TransportOptions {
  readonly access: ClusterAccess;
  readonly clock: Clock;
  readonly userAgent: string;
}

/** Sends single requests to a given server. It never retries. */
export class Transport {
  readonly #platform: Platform;
  readonly #options: TransportOptions;
  readonly #servers = new Map<string, Server>();
  /** Replaced pools that still finish their requests. */
  readonly #retired = new Set<Dispatcher>();
  /** Heartbeat streams never finish by themselves, so they end when their pool is replaced. */
  readonly #subscriptions = new Set<() => void>();
  #access: ClusterAccess;
  #source: CredentialSource;
  #credentials: Credentials = { headers: {} };
  #secureContext: SecureContext | undefined;
  #usesLeases = false;

  constructor(platform: Platform, options: TransportOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#access = options.access;
    this.#source = new CredentialSource(platform, options.access, options.clock);
  }

  /** New requests use new connections; those in flight finish on the old ones. */
  setAccess(access: ClusterAccess): void {
    this.#access = access;
    this.#source = new CredentialSource(this.#platform, access, this.#options.clock);
    this.#reconnect();
  }

  /** Call before `send`. @throws Error when the credential plugin fails */
  async authenticate(): Promise<void> {
    const credentials = await this.#source.current();
    if (credentials.cert !== this.#credentials.cert) this.#reconnect();
    this.#credentials = credentials;
  }

  /** The server rejected the credentials: the next request obtains new ones. */
  expireCredentials(): void {
    this.#source.expire();
  }

  /** @throws Error when the URL, certificate or key is malformed */
  send(url: string, lane: Lane, request: OutgoingRequest): Exchange {
    const { origin, pathPrefix, queues } = this.#server(url);
    const { tlsServerName } = this.#access;
    this.#usesLeases ||= lane === "lease";
    const exchange = new Exchange({ streaming: lane === "stream" });
    const headers = {
      "user-agent": this.#options.userAgent,
      accept: "application/json",
      ...this.#credentials.headers,
      ...request.headers,
    };
    (queues[lane] ??= new RequestQueue(this.#newPool(origin, lane), connectionsMax[lane])).add(exchange, {
      origin,
      method: request.method,
      path: pathPrefix + request.path,
      headers,
      body: request.upload ?? request.body ?? null,
      headersTimeout: 0,
      bodyTimeout: 0,
      // undici would close the connection after a DELETE with a body, so each deletion would cost a handshake.
      ...(request.method === "DELETE" && { reset: false }),
      ...(tlsServerName !== undefined && { servername: tlsServerName }),
    });
    return exchange;
  }

  /** Checks `/readyz`. A closed port means "not ready": a draining server still finishes its requests. */
  async probe(url: string): Promise<ProbeResult> {
    const exchange = this.send(url, "probe", { method: "GET", path: "/readyz" });
    let ticks = 0;
    const timer = this.#platform.timers.every(probeTickMs, () => {
      if (++ticks >= probeTicksMax) exchange.abort(new Error("the health check timed out"));
    });
    try {
      const { statusCode, body } = await exchange.response;
      if (statusCode < 500) {
        this.#warmLeaseLane(url);
        return true;
      }
      return body.includes("[-]etcd ") ? "noQuorum" : false;
    } catch (error) {
      if (error instanceof Error && "code" in error && error.code === "ECONNREFUSED") return false;
      throw error;
    } finally {
      timer.cancel();
    }
  }

  /** Whether the server accepts a TCP connection. Behind a proxy, that is not tried. */
  knock(url: string): Promise<boolean> {
    if (this.#access.proxyUrl !== undefined) return Promise.resolve(false);
    const { network, timers } = this.#platform;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const socket = network.connect(tcpAddressOf(url)).unref();
    const timer = timers.after(knockTimeoutMs, () => resolve(false)).unref();
    socket.once("connect", () => resolve(true)).on("error", () => resolve(false));
    return promise.finally(() => {
      timer.cancel();
      socket.destroy();
    });
  }

  /** Follows a server's heartbeats. @returns a function that cancels the subscription */
  subscribe(url: string, handlers: HeartbeatHandlers): () => void {
    const exchange = this.send(url, "stream", { method: "GET", path: `/readyz?${heartbeatsParameter}` });
    const cancel = (): void => exchange.abort(new Error("the subscription was cancelled"));
    const end = (): void => {
      this.#subscriptions.delete(cancel);
      cancel();
      handlers.onEnd();
    };
    this.#subscriptions.add(cancel);
    exchange.response.then(({ headers, stream }) => {
      if (stream === undefined || stream.destroyed || headers["content-type"] !== heartbeatsContentType) return end();
      stream.on("data", () => handlers.onHeartbeat()).once("close", end);
    }, end);
    return cancel;
  }

  async close(): Promise<void> {
    const pools = [...this.#flushedPools(), ...this.#retired];
    this.#servers.clear();
    await Promise.all(pools.map((pool) => pool.destroy()));
  }

  /** A busy server serves open connections long before it accepts new ones, so a renewal must find one open. */
  #warmLeaseLane(url: string): void {
    const { clock } = this.#options;
    const server = this.#servers.get(url);
    if (!this.#usesLeases || server === undefined || clock.monotonicMs() < server.warmUpDueMs) return;
    server.warmUpDueMs = Infinity;
    const schedule = (): void => void (server.warmUpDueMs = clock.monotonicMs() + leaseWarmUpMs);
    this.send(url, "lease", { method: "GET", path: "/readyz" }).response.then(schedule, schedule);
  }

  /** The current pools, each with all of its requests. */
  #flushedPools(): Dispatcher[] {
    const all = [...this.#servers.values()].flatMap(({ queues }) => Object.values(queues));
    for (const queue of all) queue.flush();
    return all.map(({ pool }) => pool);
  }

  #reconnect(): void {
    for (const cancel of this.#subscriptions) cancel();
    for (const pool of this.#flushedPools()) {
      this.#retired.add(pool);
      pool.close(() => this.#retired.delete(pool));
    }
    this.#servers.clear();
    this.#secureContext = undefined;
  }

  #server(url: string): Server {
    let server = this.#servers.get(url);
    if (server === undefined) {
      const { origin, pathname } = new URL(url);
      server = { origin, pathPrefix: pathname.replace(/\/+$/, ""), queues: {}, warmUpDueMs: 0 };
      this.#servers.set(url, server);
    }
    return server;
  }

  #newPool(origin: string, lane: Lane): Dispatcher {
    const { caPem: ca, proxyUrl, tlsServerName, insecureSkipTlsVerify } = this.#access;
    const { cert, key } = this.#credentials;
    const connect = {
      ...socketOptions,
      allowH2: false,
      rejectUnauthorized: !insecureSkipTlsVerify,
      // Shared, because parsing the keys for each of hundreds of watches costs time and memory.
      ...(origin.startsWith("https:") && {
        secureContext: (this.#secureContext ??= this.#platform.network.createSecureContext({
          ca,
          cert,
          key,
          allowPartialTrustChain: true,
        })),
      }),
      ...(tlsServerName !== undefined && { servername: tlsServerName }),
    };
    const options = { connections: connectionsMax[lane], allowH2: false, keepAliveTimeout: 30_000 };
    if (proxyUrl === undefined)
      return new Pool(origin, this.#platform.network.dispatcherOptions({ ...options, connect }));
    return new ProxyAgent({ ...options, uri: proxyUrl, requestTls: connect });
  }
}
