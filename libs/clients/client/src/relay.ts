// One address for clients that know only one, such as kubectl: TCP pass-through to a healthy server. A connection whose
// TLS handshake has had no reply moves to another server unnoticed. An established one can only be reset.
import { once } from "node:events";
import type { AddressInfo, Socket } from "node:net";
import type { Clock, Rng } from "@triarch/base";
import { joinStreams, limitConnections, resetStream } from "@triarch/net";
import type { Platform, PlatformTimer, WithPlatform } from "@triarch/platform";
import { isHealthy, type Server } from "./balancer.ts";
import { HealthMonitor, type ProbeResult } from "./health-monitor.ts";
import type { Subscribe } from "./heartbeats.ts";
import { tcpAddressOf } from "./tcp-address.ts";

/** Shared among source addresses, see `limitConnections`. */
const connectionsMax = 4_096;
const dialTimeoutMs = 5_000;
const clientTimeoutMsDefault = 30_000;
/** The first byte of a TLS ClientHello, and how much of one is kept for replay. */
const tlsHandshakeRecord = 0x16;
const helloBytesMax = 16 * 1024;
const socketOptions = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: 15_000 } as const;

export interface RelayOptions {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** `https://host:port` of every server. */
  readonly backends: readonly string[];
  /**
   * Whether a server is ready; called every `probeIntervalMs`, one call at a time. False: it gets no new connections.
   * A rejection ejects it; after three in a row its connections are reset.
   */
  readonly probe: (url: string) => Promise<ProbeResult>;
  readonly probeIntervalMs?: number;
  /** Whether a server accepts a TCP connection, which shows its distance. Without it, the timing is that of a LAN. */
  readonly knock?: (url: string) => Promise<boolean>;
  /** Opens the heartbeat stream of a server. While its heartbeats are on time, it is rarely probed. */
  readonly subscribe?: Subscribe;
  /** How long a client has to get its first byte from a server. Default: 30 s. */
  readonly clientTimeoutMs?: number;
  /** How long a connection may be silent once one side has ended. Default: `endedSilenceMs`. */
  readonly silenceMs?: number;
  readonly rng: Rng;
  readonly clock?: Clock;
  /** A server became healthy or unhealthy. */
  readonly onChange?: (url: string, healthy: boolean) => void;
}

export interface Relay {
  readonly port: number;
  close(): Promise<void>;
}

/** A relay whose servers can change while its port stays open. */
export interface ReloadableRelay extends Relay {
  setBackends(urls: readonly string[]): void;
  servers(): readonly { readonly url: string; readonly healthy: boolean; readonly connections: number }[];
}

/** @throws Error with `code` EADDRINUSE when the port is taken */
export async function startRelay(options: RelayOptions, { platform }: WithPlatform): Promise<ReloadableRelay> {
  const monitor = new HealthMonitor(platform, options.backends, { ...options, clock: options.clock ?? platform.clock });
  const { balancer } = monitor;
  const clients = new Set<Socket>();
  const server = platform.network.createServer({ ...socketOptions, pauseOnConnect: true }, (client) => {
    clients.add(client);
    client.once("close", () => clients.delete(client));
    new RelayedConnection(platform, client, monitor, options).dial();
  });
  limitConnections(server, connectionsMax);
  await once(server.listen(options.port, options.host), "listening");
  monitor.start();
  return {
    port: (server.address() as AddressInfo).port,
    setBackends: (urls) => balancer.setServers(urls),
    servers: () =>
      balancer.servers.map((apiServer) => ({
        url: apiServer.url,
        healthy: isHealthy(apiServer),
        connections: apiServer.inflight,
      })),
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        for (const client of clients) client.destroy();
        monitor.close();
      }),
  };
}

class RelayedConnection {
  readonly #platform: Platform;
  readonly #client: Socket;
  readonly #monitor: HealthMonitor;
  readonly #silenceMs: number | undefined;
  readonly #tried = new Set<Server>();
  /** Runs until the server's first byte. From then on, the server's own timeouts apply. */
  readonly #deadline: PlatformTimer;
  /** The connection to a server that has not replied yet. */
  #backend: Socket | undefined;
  /** What the client has sent; undefined once it is no longer safe to send that to another server. */
  #hello: Buffer | undefined = Buffer.alloc(0);

  constructor(
    platform: Platform,
    client: Socket,
    monitor: HealthMonitor,
    { clientTimeoutMs = clientTimeoutMsDefault, silenceMs }: RelayOptions,
  ) {
    this.#platform = platform;
    this.#client = client;
    this.#monitor = monitor;
    this.#silenceMs = silenceMs;
    this.#deadline = platform.timers.after(clientTimeoutMs, () => client.destroy()).unref();
    client.once("close", () => this.#deadline.cancel());
    client.on("error", () => client.destroy()).once("close", () => this.#backend?.destroy());
    client.on("data", (chunk: Buffer) => {
      if (this.#hello === undefined) return;
      const hello = Buffer.concat([this.#hello, chunk]);
      this.#hello = hello[0] === tlsHandshakeRecord && hello.length <= helloBytesMax ? hello : undefined;
    });
  }

  /** Connects the client to the next server, or resets it when it cannot move or none is left. */
  dial(): void {
    const client = this.#client;
    const monitor = this.#monitor;
    const hello = this.#hello;
    const server = monitor.balancer.pick(this.#tried);
    if (client.destroyed) return;
    if (server === undefined || hello === undefined) return resetStream(client);
    this.#tried.add(server);
    const backend = (this.#backend = connectTo(this.#platform, server.url));
    const untrack = monitor.track(
      server,
      (reason) => backend.destroy(reason),
      () => (this.#hello === undefined ? "unrepeatable" : "retryable"),
    );
    const slow = this.#platform.timers.after(
      monitor.slowAfterMs,
      () => this.#hello !== undefined && monitor.probeSoon(server),
    );
    const establish = (first?: Buffer): void => {
      if (this.#backend !== backend) return;
      this.#backend = this.#hello = undefined;
      this.#deadline.cancel();
      client.unpipe(backend);
      if (first !== undefined) client.write(first);
      joinStreams(client, backend, { timers: this.#platform.timers, silenceMs: this.#silenceMs });
    };
    backend.once("connect", () => {
      backend.write(hello);
      backend.on("data", () => monitor.heardFrom(server));
      backend.once("data", establish).once("end", establish);
      client.pipe(backend);
    });
    backend.on("error", () => {
      if (this.#backend !== backend) return;
      client.unpipe(backend).pause();
      if (this.#hello !== undefined) monitor.suspect(server);
      this.dial();
    });
    backend.once("close", () => {
      slow.cancel();
      untrack();
    });
  }
}

function connectTo(platform: Platform, url: string): Socket {
  const socket = platform.network.connect({ ...socketOptions, ...tcpAddressOf(url) });
  socket.setTimeout(dialTimeoutMs, () => socket.destroy(new Error("the connection timed out")));
  return socket.once("connect", () => socket.setTimeout(0));
}
