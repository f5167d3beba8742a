import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { limitConnections } from "@triarch/net";
import type { Registry } from "prom-client";
import type { WithPlatform } from "@triarch/platform";

const connectionsMax = 256;
const requestTimeoutMsDefault = 10_000;
/** An overdue request is detected within this fraction of its timeout. */
const timeoutCheckShare = 1 / 10;

/** A named check. It returns undefined if it passes, and otherwise the reason for the failure. */
export interface HealthCheck {
  readonly name: string;
  check(): string | undefined;
}

export interface HealthServerOptions {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  readonly registry: Registry;
  readonly livez?: readonly HealthCheck[];
  readonly readyz?: readonly HealthCheck[];
  /** Further paths, each with its plain text. */
  readonly pages?: ReadonlyMap<string, () => string>;
  /** How long a client has to send a whole request. Default: 10 s. */
  readonly requestTimeoutMs?: number;
}

/** Serves `/metrics`, `/livez`, `/readyz` and `/healthz` over plain HTTP, meant for loopback. */
export interface HealthServer {
  readonly port: number;
  close(): Promise<void>;
}

/** The body and status code of `/livez` and `/readyz`, in Kubernetes' format. */
export function healthReport(name: string, checks: readonly HealthCheck[]): { statusCode: number; body: string } {
  const lines: string[] = [];
  let failed = false;
  for (const item of checks) {
    const problem = item.check();
    failed ||= problem !== undefined;
    lines.push(problem === undefined ? `[+]${item.name} ok` : `[-]${item.name} failed: ${problem}`);
  }
  if (!failed) return { statusCode: 200, body: "ok" };
  return { statusCode: 503, body: `${lines.join("\n")}\n${name} check failed\n` };
}

/** @throws Error with `code` EADDRINUSE, naming host and port, when the port is taken */
export async function startHealthServer(
  options: HealthServerOptions,
  { platform }: WithPlatform,
): Promise<HealthServer> {
  const timeoutMs = options.requestTimeoutMs ?? requestTimeoutMsDefault;
  const timeouts = {
    headersTimeout: timeoutMs,
    requestTimeout: timeoutMs,
    connectionsCheckingInterval: Math.ceil(timeoutMs * timeoutCheckShare),
  };
  const server: Server = platform.network.createHttpServer(timeouts, (request, response) => {
    const path = (request.url ?? "/").split("?")[0];
    const page = options.pages?.get(path ?? "");
    if (request.method !== "GET") {
      response.writeHead(405).end("only GET is served here\n");
    } else if (path === "/metrics") {
      options.registry.metrics().then(
        (text) => response.writeHead(200, { "content-type": options.registry.contentType }).end(text),
        (error: unknown) => response.writeHead(500).end(String(error)),
      );
    } else if (page !== undefined) {
      response.writeHead(200, { "content-type": options.registry.contentType }).end(page());
    } else if (path === "/livez" || path === "/healthz" || path === "/readyz") {
      const checks = path === "/readyz" ? (options.readyz ?? []) : (options.livez ?? []);
      const report = healthReport(path.slice(1), checks);
      response.writeHead(report.statusCode, { "content-type": "text/plain; charset=utf-8" }).end(report.body);
    } else {
      response.writeHead(404).end("not found: /metrics, /livez, /readyz and /healthz are served here\n");
    }
  });
  limitConnections(server, connectionsMax);
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(options.port, options.host, resolve);
  });
  return {
    port: (server.address() as AddressInfo).port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}
