// Closes connections that send no request, and requests that stay open after their response. Nothing here touches a
// request that is being served, so watches, tunnels and proxied uploads may be silent for any time.
import type { EventEmitter } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { ServerHttp2Session, ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import type { Platform } from "@triarch/platform";
import type { TransportLimits } from "./limits.ts";

/** The header timeout is checked at this fraction of its duration. */
const headCheckShare = 1 / 20;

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
 */
export function closeWhenIdle(platform: Platform, session: ServerHttp2Session, limits: TransportLimits): void {
  let openStreams = 0;
  const closeIfIdle = (): void => {
    if (openStreams === 0) session.destroy();
  };
  const firstRequest = platform.timers.after(limits.requestReadTimeoutMs, closeIfIdle).unref();
  const idle = platform.timers.after(limits.idleTimeoutMs, closeIfIdle).unref();
  const onStreamClose = (): void => {
    openStreams -= 1;
    if (openStreams === 0 && !session.destroyed) idle.refresh();
  };
  session.once("stream", () => firstRequest.cancel());
  session.on("stream", (stream) => {
    openStreams += 1;
    stream.on("close", onStreamClose);
  });
  session.once("close", () => {
    firstRequest.cancel();
    idle.cancel();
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

/** Node no longer watches a socket that requested an upgrade, so a rejected client could keep its side open for ever. */
export function closeAfterEnd(platform: Platform, socket: Socket, lingerMs: number): void {
  socket.once("finish", () => platform.timers.after(lingerMs, () => socket.destroy()).unref());
}
