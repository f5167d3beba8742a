// The etcd port of a member that has no data yet. Clients get the reason instead of a connection error.
import type { ServerHttp2Stream } from "node:http2";
import { statusTrailers } from "@triarch/grpc";
import type { WithPlatform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { respond, http1Exchange, http2Exchange, type HttpExchange } from "./http-exchange.ts";
import { PortListener, type PortTls } from "./port-listener.ts";
import type { EtcdGrpc } from "./start.ts";
import { grpcCodes } from "./status.ts";

export interface WaitingPortOptions {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** Undefined serves plaintext, which must be requested explicitly. */
  readonly tls: PortTls | undefined;
  /** What the member is waiting for. */
  readonly reason: string;
  readonly logger: Logger;
}

/**
 * gRPC calls get code 14 with the reason, and `/health` and `/readyz` get 503. `/livez` succeeds, because a restart
 * would not help. Close this port before opening the real one.
 * @throws Error with `code` EADDRINUSE if the port is in use
 */
export async function startWaitingPort(
  { host, port, tls, reason, logger }: WaitingPortOptions,
  { platform }: WithPlatform,
): Promise<EtcdGrpc> {
  const listener = new PortListener(
    platform,
    tls,
    {
      onStream: (stream, headers) => {
        const isGrpc = (headers["content-type"] ?? "").startsWith("application/grpc");
        if (isGrpc) reject(stream, reason);
        else serve(http2Exchange(stream, headers), reason);
      },
      onHttp1: (request, response) => serve(http1Exchange(request, response), reason),
      onSession: () => undefined,
      onSocket: () => undefined,
    },
    logger,
  );
  const bound = await listener.listen(host, port);
  const scheme = tls === undefined ? "http" : "https";
  return { url: `${scheme}://${host}:${bound}`, close: () => listener.close() };
}

function reject(stream: ServerHttp2Stream, reason: string): void {
  stream.on("error", () => undefined);
  const status = {
    ...statusTrailers(grpcCodes.unavailable, `etcdserver: no data: ${reason}`),
  };
  stream.respond({ ":status": 200, "content-type": "application/grpc", ...status }, { endStream: true });
  stream.resume();
}

function serve(exchange: HttpExchange, reason: string): void {
  const { pathname } = new URL(exchange.url, "http://etcd");
  if (pathname === "/livez") respond(exchange, 200, "text/plain; charset=utf-8", "ok\n");
  else if (pathname === "/health") {
    respond(exchange, 503, "application/json", JSON.stringify({ health: "false", reason: `NO DATA: ${reason}` }));
  } else respond(exchange, 503, "text/plain; charset=utf-8", `[-]data failed: ${reason}\n`);
}
