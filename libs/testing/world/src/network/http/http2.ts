// Node's HTTP/2 sessions on simulated sockets.
import type { EventEmitter } from "node:events";
import * as http2 from "node:http2";
import { isIP, type Socket } from "node:net";
import { assertDefined } from "@triarch/base";
import type { Task } from "../../time/task.ts";
import type { Host } from "../host.ts";
import type { BaseSocket } from "../tcp/base-socket.ts";
import { attachServer } from "../tcp/server.ts";
import { connectTcp } from "../tcp/socket.ts";
import { connectTls, type TlsConnectOptions } from "../tls/client.ts";
import { acceptTls, withoutCredentials } from "../tls/server.ts";
import { TlsSocket } from "../tls/socket.ts";
import { DatedResponse, trackHttp1Connections } from "./http1-server.ts";
import { wrapForHttp2 } from "./http2-socket.ts";
import { releaseAfterEnd } from "./native-state.ts";

/** nghttp2 limits the rate of stream resets by the real clock. */
const withoutResetLimit = { streamResetBurst: 2 ** 31 - 1, streamResetRate: 2 ** 31 - 1 };

export function connectHttp2(
  host: Host,
  url: string,
  options: http2.SecureClientSessionOptions,
): http2.ClientHttp2Session {
  const { protocol, hostname, port } = new URL(url);
  const isSecure = protocol === "https:";
  const target: TlsConnectOptions = { host: hostname, port: port || (isSecure ? 443 : 80), ...options };
  const servername = options.servername || (isIP(hostname) === 0 ? hostname : undefined);
  const socket =
    (options.createConnection?.(new URL(url), options) as BaseSocket | undefined) ??
    (isSecure ? connectTls(host, { ...target, servername, ALPNProtocols: ["h2"] }) : connectTcp(host, target));
  const wrapper = wrapForHttp2(socket);
  const session = http2.connect(url, { ...options, createConnection: () => wrapper });
  const track = adoptSession(host.task, session, socket, wrapper);
  const request = session.request.bind(session);
  return Object.assign(session, { request: (...args: Parameters<typeof request>) => track(request(...args)) });
}

export function createHttp2Server(host: Host, options: http2.ServerOptions): http2.Http2Server {
  const server = http2.createServer({ ...options, ...withoutResetLimit });
  return attachServer(host, server, {}, acceptSessions(host, server, "connection"));
}

export function createSecureHttp2Server(host: Host, options: http2.SecureServerOptions): http2.Http2SecureServer {
  const http1Options = { ServerResponse: DatedResponse, ...options.http1Options };
  const server = http2.createSecureServer({ ...withoutCredentials(options), ...withoutResetLimit, http1Options });
  acceptTls(host, server, { ...options, ALPNProtocols: options.allowHTTP1 === true ? ["h2", "http/1.1"] : ["h2"] });
  // Without a listener, Node closes such a connection on a real timer.
  server.on("unknownProtocol", (socket) => server.listenerCount("unknownProtocol") > 1 || socket.destroy());
  const closeSessions = acceptSessions(host, server, "secureConnection");
  const closeIdle = trackHttp1Connections(host, server, "secureConnection");
  return attachServer(host, server, options, () => {
    closeIdle();
    closeSessions();
  });
}

/** Passes wrapped sockets to Node's listener of `event`. @returns a function that closes the sessions gracefully */
function acceptSessions(host: Host, server: EventEmitter, event: "connection" | "secureConnection"): () => void {
  const startSession = assertDefined(server.listeners(event)[0], "Node's server listens for its connections");
  const sessions = new Set<http2.ServerHttp2Session>();
  server.removeAllListeners(event).on(event, (socket: BaseSocket) => {
    if (socket instanceof TlsSocket && socket.alpnProtocol !== "h2") return void startSession.call(server, socket);
    const wrapper = wrapForHttp2(socket);
    server.prependOnceListener("session", (session: http2.ServerHttp2Session) => {
      sessions.add(session);
      session.once("close", () => sessions.delete(session));
      const track = adoptSession(host.task, session, socket, wrapper);
      session.prependListener("stream", (stream: http2.ServerHttp2Stream) => dateResponse(track(stream), host));
    });
    startSession.call(server, wrapper);
  });
  return () => {
    for (const session of sessions) session.close();
  };
}

/**
 * Moves the session's timeout to simulated time, and destroys the session silently after its task has ended.
 * @returns a function that must be called with each stream
 */
function adoptSession(task: Task, session: http2.Http2Session, socket: BaseSocket, wrapper: Socket) {
  const streams = new Set<http2.Http2Stream>();
  socket.on("timeout", () => session.emit("timeout"));
  session.setTimeout = (timeoutMs, onTimeout) => {
    socket.setTimeout(timeoutMs);
    if (onTimeout !== undefined && timeoutMs > 0) session.once("timeout", onTimeout);
    return session;
  };
  silenceAfterEnd(task, session);
  releaseAfterEnd(task, session, () => {
    for (const stream of streams) stream.destroy();
    session.destroy();
    wrapper.destroy();
  });
  return <S extends http2.Http2Stream>(stream: S): S => {
    streams.add(stream);
    stream.once("close", () => streams.delete(stream));
    silenceAfterEnd(task, stream);
    return stream;
  };
}

function silenceAfterEnd(task: Task, emitter: EventEmitter): void {
  const emit = emitter.emit.bind(emitter);
  emitter.emit = (event: string | symbol, ...args: unknown[]) => !task.hasEnded && emit(event, ...args);
}

/** Node takes the date header from the real clock, and header compression would make the byte counts depend on it. */
function dateResponse(stream: http2.ServerHttp2Stream, { wallMs }: Host): void {
  const respond = stream.respond.bind(stream);
  stream.respond = (headers, options) => {
    const isDated = !Array.isArray(headers) && (options as { sendDate?: boolean } | undefined)?.sendDate !== false;
    respond(isDated ? { date: new Date(wallMs()).toUTCString(), ...headers } : headers, options);
  };
}
