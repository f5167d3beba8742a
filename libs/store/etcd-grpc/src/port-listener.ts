// The port's sockets: HTTP/2 and HTTP/1.1 on one address, with TLS unless plaintext was requested.
import type { RequestListener } from "node:http";
import type { Http2Server, IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream } from "node:http2";
import type { AddressInfo, Server, Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { limitConnections, streamResetLimits } from "@triarch/net";
import { ClientGuard, followSecureContext } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { ConnectionTimeouts } from "./connection-timeouts.ts";
import { defaultPortLimits, type PortLimits } from "./port-limits.ts";

/** As in etcd, the number of concurrent calls per connection is effectively unlimited. */
const concurrentStreamsMax = 2 ** 32 - 1;
/** The buffer memory of one connection, in MiB. Beyond it, new calls are rejected with ENHANCE_YOUR_CALM. */
const sessionMemoryMaxMib = 512;
/** The first bytes that an HTTP/2 client sends. No HTTP/1.1 method starts with them. */
const http2Preface = "PRI";

/** PEM. Clients must present a certificate signed by `clientCa`. */
export interface PortTls {
  readonly cert: string;
  readonly key: string;
  readonly clientCa: string;
  /** Lists the serial numbers of revoked client certificates, whose connections are closed. */
  readonly revokedFile?: string | undefined;
}

export interface PortHandlers {
  readonly onStream: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void;
  readonly onHttp1: RequestListener;
  readonly onSession: (session: ServerHttp2Session) => void;
  /** Called for every connection, before TLS. */
  readonly onSocket: (socket: Socket) => void;
}

export class PortListener {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #sessions = new Set<ServerHttp2Session>();

  constructor(
    platform: Platform,
    tls: PortTls | undefined,
    handlers: PortHandlers,
    logger: Logger,
    limits = defaultPortLimits,
  ) {
    const timeouts = new ConnectionTimeouts(platform, limits);
    const onHttp1: RequestListener = (request, response) => {
      timeouts.watchRequest(request, response);
      handlers.onHttp1(request, response);
    };
    const http2 = tls === undefined ? plainHttp2(platform) : secureHttp2(platform, tls, limits, logger);
    http2.on("session", (session) => {
      this.#sessions.add(session);
      session.once("close", () => this.#sessions.delete(session));
      session.on("error", (error) => logger.debug({ error: error.message }, "etcd client session failed"));
      timeouts.watchSession(session);
      handlers.onSession(session);
    });
    if (tls === undefined) {
      this.#server = splitByPreface(platform, http2, onHttp1, timeouts);
    } else {
      http2.on("request", (request, response) => {
        if (request.httpVersionMajor === 1) onHttp1(request as never, response as never);
      });
      http2.on("secureConnection", (socket: TLSSocket) => {
        if (socket.alpnProtocol !== "h2") timeouts.watchSocket(socket);
      });
      this.#server = http2;
    }
    // A "request" listener installs Node's HTTP/1 compatibility layer on HTTP/2 streams, which would respond twice.
    http2.removeAllListeners("stream");
    http2.on("stream", handlers.onStream);
    limitConnections(this.#server, limits.connectionsMax);
    this.#server.on("connection", (socket: Socket) => {
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
      handlers.onSocket(socket);
    });
  }

  /**
   * @returns the bound port
   * @throws Error with `code` EADDRINUSE if the port is in use
   */
  async listen(host: string, port: number): Promise<number> {
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen(port, host, resolve);
    });
    return (this.#server.address() as AddressInfo).port;
  }

  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
      for (const session of this.#sessions) session.destroy();
      for (const socket of this.#sockets) socket.destroy();
    });
  }
}

const http2Options = {
  settings: { maxConcurrentStreams: concurrentStreamsMax },
  maxSessionMemory: sessionMemoryMaxMib,
  ...streamResetLimits,
};

function plainHttp2(platform: Platform): Http2Server {
  return platform.network.createHttp2Server(http2Options);
}

function secureHttp2(platform: Platform, tls: PortTls, limits: PortLimits, logger: Logger): Http2Server {
  const context = () => ({ cert: tls.cert, key: tls.key, ca: tls.clientCa, minVersion: "TLSv1.2" as const });
  const server = platform.network.createSecureHttp2Server({
    ...http2Options,
    ...context(),
    requestCert: true,
    rejectUnauthorized: true,
    allowHTTP1: true,
    handshakeTimeout: limits.handshakeTimeoutMs,
  });
  followSecureContext(server, context);
  const guard = new ClientGuard({ revokedFile: tls.revokedFile, caPem: () => tls.clientCa }, { platform });
  guard.watch(server, "close");
  server.once("close", () => guard.close());
  server.on("tlsClientError", (error: Error) =>
    logger.info({ error: error.message }, "rejected etcd client connection"),
  );
  return server;
}

/** Without TLS there is no ALPN, so the first bytes determine the protocol. */
function splitByPreface(
  platform: Platform,
  http2: Http2Server,
  onHttp1: RequestListener,
  timeouts: ConnectionTimeouts,
): Server {
  const http1 = platform.network.createHttpServer({}, onHttp1);
  return platform.network.createServer({}, (socket) => {
    socket.on("error", () => socket.destroy());
    const cancelTimeout = timeouts.watchSocket(socket);
    socket.once("data", (first: Buffer) => {
      socket.pause();
      socket.unshift(first);
      const start = first.toString("latin1", 0, http2Preface.length);
      (start === http2Preface ? http2 : http1).emit("connection", socket);
      if (start === http2Preface) cancelTimeout();
      else socket.resume();
    });
  });
}
