// Configures fastify, which provides the server (TLS with ALPN, or plain HTTP) and accepts WebSockets.
import websocket from "@fastify/websocket";
import { failure, type FailureStatus, StatusError } from "@triarch/apimachinery";
import { withoutCloseTimeout, streamResetLimits } from "@triarch/net";
import { followSecureContext } from "@triarch/pki";
import { fastify, type FastifyInstance } from "fastify";
import type { Platform } from "@triarch/platform";
import { bodyBytesMax, headerBytesMax, type TransportLimits } from "./limits.ts";

export interface ServerTls {
  readonly certificatePem: string;
  readonly keyPem: string;
  /** The CA that client certificates are verified against. */
  readonly clientCaPem: string | undefined;
}

/** Maximum concurrent streams per HTTP/2 session. The client queues further requests. */
const concurrentStreamsMax = 250;
/**
 * Maximum memory for all streams of one HTTP/2 session. Beyond it, new streams are rejected (ENHANCE_YOUR_CALM). Each
 * stream may have one part of a list pending, and some of that is copied into the session's own buffers.
 */
const sessionMemoryMegabytesMax = 128;
const webSocketProtocols: ReadonlySet<string> = new Set(["base64.binary.k8s.io", "binary.k8s.io"]);

export async function createApp(
  platform: Platform,
  tls: ServerTls | undefined,
  limits: TransportLimits,
): Promise<FastifyInstance> {
  const app = newApp(platform, tls, limits);
  await app.register(websocket, {
    options: { ...withoutCloseTimeout, maxPayload: bodyBytesMax, handleProtocols: chooseProtocol },
  });
  return app;
}

function noSchemas(): never {
  throw new Error("a route of the API server has a schema");
}

function newApp(platform: Platform, tls: ServerTls | undefined, limits: TransportLimits): FastifyInstance {
  const common = {
    logger: false,
    exposeHeadRoutes: false,
    // No route has a schema, and fastify's own compilers take long to load.
    schemaController: { compilersFactory: { buildValidator: noSchemas, buildSerializer: noSchemas } },
    routerOptions: { maxParamLength: 65_536 },
  };
  if (tls === undefined) {
    return fastify({
      ...common,
      serverFactory: (handle) => platform.network.createHttpServer({ maxHeaderSize: headerBytesMax }, handle),
    });
  }
  const options = {
    allowHTTP1: true,
    handshakeTimeout: limits.handshakeTimeoutMs,
    key: tls.keyPem,
    cert: tls.certificatePem,
    minVersion: "TLSv1.2",
    ...(tls.clientCaPem === undefined ? {} : { ca: tls.clientCaPem, requestCert: true, rejectUnauthorized: false }),
    maxSessionMemory: sessionMemoryMegabytesMax,
    ...streamResetLimits,
    // Lists across namespaces can be large, and many watches can share one session.
    settings: { maxConcurrentStreams: concurrentStreamsMax, initialWindowSize: 1024 * 1024 },
  } as const;
  const secure = fastify({
    ...common,
    http2: true,
    https: options,
    serverFactory: (handle) => platform.network.createSecureHttp2Server(options).on("request", handle),
  });
  // The HTTP/1 parser reads its limit from the server, which does not take it as an option.
  Object.assign(secure.server, { maxHeaderSize: headerBytesMax });
  followSecureContext(secure.server, () => ({
    cert: tls.certificatePem,
    key: tls.keyPem,
    ca: tls.clientCaPem,
    minVersion: "TLSv1.2",
  }));
  return secure as unknown as FastifyInstance;
}

/** Maps an error that occurred while accepting a WebSocket to a Status. */
export function transportStatus(error: Error & { readonly statusCode?: number }): FailureStatus {
  if (error instanceof StatusError) return error.status;
  const code = error.statusCode ?? 500;
  return code < 500 ? failure(code, "BadRequest", error.message) : failure(500, "InternalError", error.message);
}

function chooseProtocol(protocols: Set<string>): string | false {
  for (const protocol of protocols) if (webSocketProtocols.has(protocol)) return protocol;
  return false;
}
