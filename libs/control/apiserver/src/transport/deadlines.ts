// Closes connections that send no request, and requests that stay open after their response. Nothing here touches a
// request that is being served, so watches, tunnels and proxied uploads may be silent for any time.
import type { EventEmitter } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { ServerHttp2Session, ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import { endedSilenceMs } from "@triarch/net";
import type { Platform, PlatformTimer } from "@triarch/platform";
import type { TransportLimits } from "./limits.ts";

/** The header timeout is checked at this fraction of its duration. */
const headCheckShare = 1 / 20;
/** This much fits into any client's receive buffer, so it cannot still be on its way when a session is idle. */
const surelyDeliveredBytes = 64 * 1024;

/** Undefined for HTTP/1.1. */
export function http2StreamOf(request: IncomingMessage): ServerHttp2Stream | undefined {
  return (request as { readonly stream?: ServerHttp2Stream }).stream;
}

/** Applies the header and idle timeouts to HTTP/1.1. `server.close()` stops the checks. */
export function enforceHttp1Deadlines(server: EventEmitter, limits: TransportLimits): void {
  Object.assign(server, {
    headersTimeout: limits.requestReadTimeoutMs,
    // Node's deadline for a whole request would also cut proxied uploads. read-body.ts times the other bodies.
    requestTimeout: 0,
    keepAliveTimeout: limits.idleTimeoutMs,
    connectionsCheckingInterval: Math.ceil(limits.requestReadTimeoutMs * headCheckShare),
  });
  // Node starts its checks on this event. The server never listens itself: listeners.ts hands it its connections.
  server.emit("listening");
}

/**
 * Closes a session that has had no open stream for too long. Pings and incomplete headers do not count as activity. The
 * GOAWAY frame names the last stream received, so the client does not resend a request that was served.
 * Large responses can still be in the buffers of a slow link, so the client first acknowledges a ping that follows them.
 */
export function closeWhenIdle(platform: Platform, session: ServerHttp2Session, limits: TransportLimits): void {
  let openStreams = 0;
  /** Runs while that ping is awaited. */
  let silence: PlatformTimer | undefined;
  const close = (): void => session.destroy();
  const closeIfIdle = (): void => {
    if (openStreams > 0) return;
    if (session.destroyed || session.socket.bytesWritten <= surelyDeliveredBytes) return close();
    const awaited = (silence = platform.timers.after(endedSilenceMs, close).unref());
    session.ping(() => silence === awaited && close());
  };
  const firstRequest = platform.timers.after(limits.requestReadTimeoutMs, close).unref();
  const idle = platform.timers.after(limits.idleTimeoutMs, closeIfIdle).unref();
  const onStreamClose = (): void => {
    openStreams -= 1;
    if (openStreams === 0 && !session.destroyed) idle.refresh();
  };
  session.once("stream", () => firstRequest.cancel());
  session.on("stream", (stream) => {
    openStreams += 1;
    silence?.cancel();
    silence = undefined;
    stream.on("close", onStreamClose);
  });
  session.once("close", () => {
    firstRequest.cancel();
    idle.cancel();
    silence?.cancel();
  });
}

/** Ends a request whose body is still unfinished `lingerMs` after its response was sent. */
export function closeIfUnfinished(
  platform: Platform,
  request: IncomingMessage,
  response: ServerResponse,
  lingerMs: number,
): void {
  const stream = http2StreamOf(request);
  if (stream?.endAfterHeaders === true) return;
  if (stream === undefined && !("content-length" in request.headers || "transfer-encoding" in request.headers)) return;
  const { socket } = request;
  const isFinished = (): boolean => (stream === undefined ? request.complete : stream.readableEnded);
  (stream ?? response).once("finish", () => {
    if (isFinished()) return;
    platform.timers
      .after(lingerMs, () => {
        if (isFinished()) return;
        // The reset code is NO_ERROR, which tells the client that the response is valid (RFC 9113, section 8.1).
        if (stream === undefined) socket.destroy();
        else stream.close();
      })
      .unref();
  });
}

const switched = new WeakSet<Socket>();

/** Node no longer watches a socket that requested an upgrade, so a rejected client could keep its side open for ever. */
export function closeAfterRejection(platform: Platform, socket: Socket, lingerMs: number): void {
  socket.once("finish", () => {
    if (!switched.has(socket)) platform.timers.after(lingerMs, () => socket.destroy()).unref();
  });
}

/** Records that the upgrade was accepted. The socket then ends as a stream does, however slow its reader is. */
export function markSwitched(socket: Socket): void {
  switched.add(socket);
}
