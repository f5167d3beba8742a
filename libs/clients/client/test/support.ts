import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { systemClock, type Clock } from "@triarch/base";
import { FakeClock } from "@triarch/test-support";

/** A server made of one plain HTTP server whose behaviour the test sets. */
export interface FakeServer {
  readonly url: string;
  readonly seen: string[];
  /** The result of `/readyz`. */
  ready: boolean;
  fault?: "hung" | "noQuorum";
  probes: number;
  handle: (request: IncomingMessage, response: ServerResponse) => void;
  /** Open connections keep working; new ones are reset. */
  stopAccepting(): void;
  /** As when its process is killed: the port closes and every connection is reset. */
  kill(): Promise<void>;
}

export async function fakeServer(handle: FakeServer["handle"]): Promise<FakeServer> {
  const sockets = new Set<Socket>();
  const server: Server = createServer((request, response) => {
    if (request.url === "/readyz") {
      apiServer.probes += 1;
      if (apiServer.fault === "noQuorum") response.writeHead(503).end("[-]etcd failed: reason withheld\n");
      else if (apiServer.fault !== "hung") response.writeHead(apiServer.ready ? 200 : 503).end();
      return;
    }
    apiServer.seen.push(`${request.method} ${request.url}`);
    apiServer.handle(request, response);
  });
  server.on("connection", (socket) => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const apiServer: FakeServer = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    seen: [],
    ready: true,
    probes: 0,
    handle,
    stopAccepting: () => void server.on("connection", (socket) => socket.resetAndDestroy()),
    kill: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        for (const socket of sockets) socket.resetAndDestroy();
      }),
  };
  return apiServer;
}

export function json(
  response: ServerResponse,
  code: number,
  body: unknown,
  headers: Record<string, string> = {},
): void {
  response.writeHead(code, { "content-type": "application/json", ...headers }).end(JSON.stringify(body));
}

/** The system's clock, which a test can move forward to reach a deadline at a chosen step. */
export function skippingClock(): Clock & { skip(durationMs: number): void } {
  const skipped = new FakeClock(0);
  return {
    nowMs: () => systemClock.nowMs() + skipped.nowMs(),
    monotonicMs: () => systemClock.monotonicMs() + skipped.monotonicMs(),
    skip: (durationMs) => skipped.advance(durationMs),
  };
}
