// Node's HTTP/1.1 server on simulated sockets. Its list of connections is replaced, because that is ordered by the real
// clock and checked by a real timer. `headersTimeout` and `requestTimeout` are therefore not enforced.
import * as http from "node:http";
import * as https from "node:https";
import type { Server } from "node:net";
import type { Host } from "../host.ts";
import type { BaseSocket } from "../tcp/base-socket.ts";
import { attachServer } from "../tcp/server.ts";
import { acceptTls, withoutCredentials } from "../tls/server.ts";
import { releaseParserAfterEnd, type WithParser } from "./native-state.ts";

type HttpSocket = BaseSocket & WithParser & { readonly _httpMessage?: http.ServerResponse | null };

/** By socket. A response class for each server would give Node's HTTP code ever new shapes, which V8 cannot optimize. */
const clocks = new WeakMap<object, Host["wallMs"]>();

export function createHttpServer(
  host: Host,
  options: http.ServerOptions,
  onRequest: http.RequestListener,
): http.Server {
  const server = http.createServer({ ServerResponse: DatedResponse, ...options }, onRequest);
  const closeIdle = trackHttp1Connections(host, server, "connection");
  return attachServer(host, server, { ...options, allowHalfOpen: true }, closeIdle);
}

export function createHttpsServer(
  host: Host,
  options: https.ServerOptions,
  onRequest: http.RequestListener,
): https.Server {
  const server = https.createServer({ ServerResponse: DatedResponse, ...withoutCredentials(options) }, onRequest);
  acceptTls(host, server, { ALPNProtocols: ["http/1.1"], ...options });
  return attachServer(host, server, options, trackHttp1Connections(host, server, "secureConnection"));
}

/** @returns the server's new `closeIdleConnections` */
export function trackHttp1Connections(
  host: Host,
  server: Server,
  event: "connection" | "secureConnection",
): () => void {
  const sockets = new Set<HttpSocket>();
  server.removeAllListeners("listening");
  server.on(event, (socket: HttpSocket) => {
    if (!socket.parser) return;
    sockets.add(socket);
    clocks.set(socket, host.wallMs);
    socket.once("close", () => sockets.delete(socket));
    releaseParserAfterEnd(host.task, socket);
  });
  // An upgraded socket has no parser, and no longer belongs to the server.
  const closeAllConnections = (): void => {
    for (const socket of sockets) if (socket.parser) socket.destroy();
  };
  const closeIdleConnections = (): void => {
    for (const socket of sockets) if (isIdle(socket)) socket.destroy();
  };
  Object.assign(server, { closeAllConnections, closeIdleConnections });
  return closeIdleConnections;
}

function isIdle({ bytesRead, parser, _httpMessage: response }: HttpSocket): boolean {
  return bytesRead > 0 && !!parser && parser.incoming?.complete !== false && response?.writableEnded !== false;
}

/** Node takes the Date header from the real clock. */
export class DatedResponse<Request extends http.IncomingMessage> extends http.ServerResponse<Request> {
  declare _header: string;

  override writeHead(...args: [statusCode: number, ...rest: unknown[]]): this {
    super.writeHead(...(args as [number]));
    const wallMs = clocks.get(this.req.socket);
    if (wallMs === undefined || this.hasHeader("date")) return this;
    this._header = this._header.replace(/\r\nDate: [^\r]*/, `\r\nDate: ${new Date(wallMs()).toUTCString()}`);
    return this;
  }
}
