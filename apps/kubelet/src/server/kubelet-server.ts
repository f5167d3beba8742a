// HTTPS on the node's address: logs, pods, metrics and the streams of exec, attach and port-forward. The API server
// authenticates and authorizes each caller, as in Kubernetes.
import type { Server } from "node:https";
import { STATUS_CODES, type IncomingMessage, type ServerResponse } from "node:http";
import type { TLSSocket } from "node:tls";
import { kubeletAttributes, type Credentials, type DelegatedAuth } from "@triarch/auth";
import { messageOf } from "@triarch/base";
import type { ContainerRuntime } from "@triarch/cri";
import { limitConnections } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import { createStreamingServer } from "@triarch/streaming";
import { followTlsFiles, hasExpired, type TlsFiles, trustEveryCa } from "@triarch/pki";
import type { Logger, Registry } from "@triarch/telemetry";
import type { VolumeCopies } from "../copies/volume-copies.ts";
import type { PodManager } from "../pods/pod-manager.ts";
import type { Sample } from "../resources/usage-monitor.ts";
import { resourceMetrics, statsSummary, type MemoryDetails } from "../resources/usage-reports.ts";
import { LogRequestError, openLogs } from "./container-logs.ts";
import type { PathRunner } from "../volumes/isolation/isolated-files.ts";
import { sendNodeLogs } from "./node-logs.ts";
import { runningPods } from "./running-pods.ts";
import { PodStreams } from "./streaming-target.ts";

export interface KubeletServerOptions {
  readonly host: string;
  readonly port: number;
  readonly cert: string | Buffer;
  readonly key: string | Buffer;
  readonly clientCa: string | Buffer;
  readonly tlsFiles?: TlsFiles | undefined;
  readonly nodeName: string;
  readonly auth: DelegatedAuth;
  readonly pods: Pick<PodManager, "find" | "pods">;
  readonly usage: () => Sample | undefined;
  readonly registry: Registry;
  /** Further metrics, by path. */
  readonly metricsPages?: ReadonlyMap<string, () => string | Promise<string>>;
  readonly memoryDetails?: () => Promise<MemoryDetails>;
  /** Served at /logs/. */
  readonly logDir?: string | undefined;
  readonly isolatedFiles: PathRunner;
  /** Serves POST /volumes/. */
  readonly copies?: Pick<VolumeCopies, "serve"> | undefined;
  readonly runtime: ContainerRuntime;
  readonly logger: Logger;
  /** The time that a client has for its TLS handshake, and again for each whole request. Default: 10 s. */
  readonly receiveTimeoutMs?: number;
}

export interface KubeletServer {
  readonly port: number;
  close(): Promise<void>;
}

/** The API server has authorized its own caller already, so its requests need no review. */
const apiServerName = "kube-apiserver-kubelet-client";
/** Above the API server's limit, because the URL of an exec request holds its command. */
const headerBytesMax = 128 * 1024;
/** The subresources of the Node that grant one path each. `nodes/proxy` grants these paths too. */
const narrowSubresources = new Map([
  ["/healthz", "healthz"],
  ["/pods", "pods"],
  ["/runningpods", "pods"],
]);
const connectionsMax = 2048;
const receiveTimeoutDefaultMs = 10_000;

/** @throws Error with `code` EADDRINUSE or EADDRNOTAVAIL */
export async function startKubeletServer(platform: Platform, options: KubeletServerOptions): Promise<KubeletServer> {
  const { receiveTimeoutMs = receiveTimeoutDefaultMs } = options;
  const server: Server = platform.network.createHttpsServer(
    {
      cert: options.cert,
      key: options.key,
      ca: options.clientCa,
      requestCert: true,
      rejectUnauthorized: false,
      maxHeaderSize: headerBytesMax,
      handshakeTimeout: receiveTimeoutMs,
      headersTimeout: receiveTimeoutMs,
      // `handle` limits the time for a body, unless it is an authorized upload.
      requestTimeout: 0,
      connectionsCheckingInterval: Math.ceil(receiveTimeoutMs / 10),
    },
    (request, response) => {
      handle(platform, options, request, response).catch((error: unknown) => {
        options.logger.warn({ path: request.url, error }, "request failed");
        if (response.headersSent) response.destroy();
        else respond(response, 500, messageOf(error));
      });
    },
  );
  trustEveryCa(server);
  limitConnections(server, connectionsMax);
  const streaming = createStreamingServer({ target: new PodStreams(options), logger: options.logger }, { platform });
  server.on("upgrade", (request, socket, head) => {
    socket.on("error", () => socket.destroy());
    void rejectionOf(platform, options, request, "/exec").then((rejection) => {
      if (rejection === undefined && !socket.destroyed && streaming.upgrade(request, socket, head)) return;
      const code = rejection?.code ?? 404;
      const rejectionHead = `HTTP/1.1 ${code} ${STATUS_CODES[code]}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`;
      // The server's timeouts no longer cover this socket, and the client may never close its side.
      socket.end(rejectionHead, () => socket.destroy());
    });
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(options.port, options.host, resolve);
  });
  const onError = (error: unknown): void => options.logger.warn({ error }, "cannot reload the serving certificate");
  const renewals = options.tlsFiles && followTlsFiles(platform, server, options.tlsFiles, { ...options, onError });
  const address = server.address();
  return {
    port: typeof address === "object" && address !== null ? address.port : options.port,
    close: async () => {
      renewals?.close();
      await streaming.close();
      await new Promise<void>((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      });
    },
  };
}

async function handle(
  platform: Platform,
  options: KubeletServerOptions,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { receiveTimeoutMs = receiveTimeoutDefaultMs } = options;
  const bodyTimer = platform.timers.after(receiveTimeoutMs, () => request.complete || request.socket.destroy()).unref();
  request.once("end", () => bodyTimer.cancel());
  const url = new URL(request.url ?? "/", "https://kubelet");
  const rejection = await rejectionOf(platform, options, request, url.pathname);
  if (rejection !== undefined) return respond(response, rejection.code, rejection.message);
  if (request.method === "POST" && url.pathname.startsWith("/volumes/") && options.copies !== undefined) {
    bodyTimer.cancel();
    return options.copies.serve(request, response, url);
  }
  if (request.method !== "GET") return respond(response, 405, "only GET is allowed");
  const json = (body: object): void => respond(response, 200, JSON.stringify(body), "application/json");
  const metrics = (text: string): void => respond(response, 200, text, options.registry.contentType);
  const path = url.pathname.replace(/\/$/, "");
  const page = options.metricsPages?.get(path);
  if (page !== undefined) return metrics(await page());
  switch (path) {
    case "/healthz":
      return respond(response, 200, "ok");
    case "/pods":
      return json({ kind: "PodList", apiVersion: "v1", metadata: {}, items: options.pods.pods() });
    case "/runningpods":
      return json({ kind: "PodList", apiVersion: "v1", metadata: {}, items: await runningPods(options.runtime) });
    case "/stats/summary":
      return json(statsSummary(options.nodeName, options.usage(), await options.memoryDetails?.()));
    case "/metrics":
      return metrics(await options.registry.metrics());
    case "/metrics/resource":
      return metrics(resourceMetrics(options.usage()));
  }
  const [first, ...rest] = url.pathname.split("/").slice(1);
  const { logDir: directory, isolatedFiles } = options;
  if (first === "logs" && directory !== undefined)
    return sendNodeLogs(platform, { directory, isolatedFiles }, url, response);
  if (first === "containerLogs" && rest.length === 3) {
    const [namespace = "", name = "", container = ""] = rest.map(decodeURIComponent);
    return sendLogs(platform, options, response, { namespace, name, container, query: url.searchParams });
  }
  respond(response, 404, `404 page not found: ${url.pathname}`);
}

async function sendLogs(
  platform: Platform,
  options: KubeletServerOptions,
  response: ServerResponse,
  wanted: {
    readonly namespace: string;
    readonly name: string;
    readonly container: string;
    readonly query: URLSearchParams;
  },
): Promise<void> {
  const gone = new AbortController();
  response.on("close", () => gone.abort());
  try {
    const logs = await openLogs(platform, { ...options, ...wanted, signal: gone.signal });
    response.writeHead(200, { "content-type": "text/plain" });
    response.flushHeaders();
    logs.on("error", () => response.destroy());
    logs.pipe(response);
  } catch (error) {
    if (!(error instanceof LogRequestError)) throw error;
    respond(response, error.statusCode, error.message);
  }
}

/** @param path the path that decides which permission is needed. Every upgrade needs that of exec. */
async function rejectionOf(
  { clock }: Platform,
  { auth, nodeName }: KubeletServerOptions,
  request: IncomingMessage,
  path: string,
): Promise<{ readonly code: number; readonly message: string } | undefined> {
  const certificate = certificateOf(request.socket as TLSSocket, clock.nowMs());
  if (typeof certificate === "object" && certificate.commonName === apiServerName) return undefined;
  const attributes = kubeletAttributes({ nodeName, method: request.method ?? "", path });
  const credentials = { certificate, authorization: request.headers.authorization };
  const subresource = narrowSubresources.get(path.replace(/\/$/, ""));
  if (subresource !== undefined && attributes.kind === "resource") {
    const narrow = await auth(credentials, { ...attributes, subresource });
    if (narrow.allowed) return undefined;
    if (narrow.code !== 403) return narrow;
  }
  const decision = await auth(credentials, attributes);
  return decision.allowed ? undefined : decision;
}

function certificateOf(socket: TLSSocket, nowMs: number): Credentials["certificate"] {
  const subject = socket.getPeerCertificate()?.subject;
  if (subject === undefined) return undefined;
  if (!socket.authorized || hasExpired(socket, nowMs)) return "untrusted";
  return { commonName: [subject.CN ?? []].flat().at(-1) ?? "", organizations: [subject.O ?? []].flat() };
}

function respond(response: ServerResponse, statusCode: number, body: string, type = "text/plain; charset=utf-8"): void {
  response.writeHead(statusCode, { "content-type": type }).end(body);
}
