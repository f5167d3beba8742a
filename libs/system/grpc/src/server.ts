// A gRPC server on a Unix socket, for methods that take one request. Only the socket's owner can connect.
import { once } from "node:events";
import { chmod, rm } from "node:fs/promises";
import { createServer, type Http2Session, type ServerHttp2Stream } from "node:http2";
import { encodeFrame } from "./framing/frames.ts";
import { statusTrailers, grpcCodes } from "./framing/status.ts";
import { GrpcError, messagesOf, socketPathBytesMax, type Method } from "./protocol.ts";

export interface Handler {
  readonly path: string;
  respond(request: Uint8Array, signal: AbortSignal): AsyncIterable<Uint8Array>;
}

export interface GrpcServer {
  close(): Promise<void>;
}

const connectionsMax = 128;
const streamsMax = 64;

/** @param respond returns one response, or a stream of them. The signal aborts when the client is gone. */
export function handle<Request, RequestInit, Response, ResponseInit extends object>(
  method: Method<Request, RequestInit, Response, ResponseInit>,
  respond: (
    request: Request,
    signal: AbortSignal,
  ) => NoInfer<ResponseInit> | Promise<NoInfer<ResponseInit>> | AsyncIterable<NoInfer<ResponseInit>>,
): Handler {
  return {
    path: method.path,
    async *respond(request, signal) {
      const result = await respond(method.request.decode(request), signal);
      const responses = Symbol.asyncIterator in result ? result : [result];
      for await (const response of responses) yield method.response.encode(response);
    },
  };
}

/** Replaces a socket file that an earlier process left. */
export async function serveGrpc(socketPath: string, handlers: readonly Handler[]): Promise<GrpcServer> {
  if (Buffer.byteLength(socketPath) > socketPathBytesMax) {
    throw new Error(`the socket path ${socketPath} is longer than ${socketPathBytesMax} bytes`);
  }
  const sessions = new Set<Http2Session>();
  const server = createServer({ settings: { maxConcurrentStreams: streamsMax } });
  server.maxConnections = connectionsMax;
  server.on("session", (session) => {
    sessions.add(session);
    session.once("close", () => sessions.delete(session));
  });
  server.on("stream", (stream: ServerHttp2Stream, headers) => {
    const handler = handlers.find(({ path }) => path === headers[":path"]);
    serveCall(stream, handler).catch(() => stream.destroy());
  });
  await rm(socketPath, { force: true });
  await once(server.listen(socketPath), "listening");
  await chmod(socketPath, 0o600);
  return {
    async close() {
      for (const session of sessions) session.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

async function serveCall(stream: ServerHttp2Stream, handler: Handler | undefined): Promise<void> {
  const gone = new AbortController();
  stream.on("error", () => undefined).once("close", () => gone.abort());
  let trailers: Record<string, string> = { "grpc-status": String(grpcCodes.ok) };
  stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
  stream.once("wantTrailers", () => stream.sendTrailers(trailers));
  try {
    let request: Uint8Array = new Uint8Array();
    for await (const message of messagesOf(stream.iterator({ destroyOnReturn: false }))) request = message;
    if (handler === undefined) throw new GrpcError(grpcCodes.unimplemented, "unknown method");
    for await (const response of handler.respond(request, gone.signal)) {
      if (!stream.write(encodeFrame(response))) await once(stream, "drain", { signal: gone.signal });
    }
  } catch (error) {
    const code = error instanceof GrpcError ? error.code : grpcCodes.unknown;
    const message = error instanceof Error ? error.message : String(error);
    trailers = statusTrailers(code, message);
  }
  stream.end();
}
