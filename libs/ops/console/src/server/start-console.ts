// The console's HTTP server: three static files, the exchange of a link for a session, and the WebSocket.
import { readFile } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { join, resolve } from "node:path";
import websocket from "@fastify/websocket";
import Fastify, { type FastifyInstance } from "fastify";
import { openAdminAccess, type ClusterTarget } from "@triarch/cluster-api";
import { systemClock, systemTimers } from "@triarch/base";
import { loadKubeconfig } from "@triarch/client";
import { sessionRejectedCode, socketProtocol } from "@triarch/console-model";
import { isCode, messageOf, OperationError } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { DrillRunner } from "../actions/drill-runner.ts";
import { Jobs } from "../actions/jobs.ts";
import type { BackupOptions } from "../cluster/backup-source.ts";
import { Connection } from "../cluster/connection.ts";
import { SharedResource } from "../cluster/lifetime.ts";
import { lingerMs, LiveCluster } from "../cluster/live-cluster.ts";
import { SavedSnapshots } from "../cluster/saved-snapshots.ts";
import { rejectionOf, securityHeaders } from "./guard.ts";
import { PageSocket, type ConsoleState } from "./page-socket.ts";
import { Sessions } from "./sessions.ts";

export interface ConsoleOptions {
  readonly target: ClusterTarget;
  readonly backups: BackupOptions;
  /** 0 takes a free one. */
  readonly port: number;
  /** Where the build has put the page's files. */
  readonly assetsFolder: string;
}

export interface RunningConsole {
  /** A URL that signs one browser in. */
  newLink(): string;
  /** Stops the running actions, and waits until they have cleaned up. */
  close(): Promise<void>;
}

const assets = {
  "/": { file: "console-page.html", type: "text/html; charset=utf-8" },
  "/console.js": { file: "console-page.js", type: "text/javascript; charset=utf-8" },
  "/console.css": { file: "console-page.css", type: "text/css; charset=utf-8" },
  "/icon.svg": { file: "console-icon.svg", type: "image/svg+xml" },
} as const;
const messageBytesMax = 16 * 1024;
const connectionsMax = 256;

/** Sends no request to the cluster until a page subscribes. @throws OperationError if the target or the port is unusable */
export async function startConsole({ target, backups, port, assetsFolder }: ConsoleOptions): Promise<RunningConsole> {
  const kubeconfig = await kubeconfigOf(target);
  const open = (signal: AbortSignal): LiveCluster => new LiveCluster(new Connection(target, kubeconfig, signal));
  const state: ConsoleState = {
    settings: { target, kubeconfig, backups },
    cluster: new SharedResource(open, systemTimers, lingerMs),
    jobs: new Jobs(),
    drills: new DrillRunner(),
    saved: new SavedSnapshots(),
  };
  const sessions = new Sessions(systemClock);
  const server = Fastify({ bodyLimit: messageBytesMax, forceCloseConnections: true, requestTimeout: 10_000 });
  server.server.maxConnections = connectionsMax;
  await addRoutes(server, { state, sessions, assetsFolder });
  await server.listen({ host: "127.0.0.1", port }).catch((cause: unknown) => {
    const code = isCode(cause, "EADDRINUSE") ? "portInUse" : "unavailable";
    throw new OperationError(code, `cannot listen on port ${port}: ${messageOf(cause)}`, {
      remedy: "choose another --port",
      cause,
    });
  });
  const origin = `http://127.0.0.1:${(server.server.address() as AddressInfo).port}`;
  return {
    // A browser sends no fragment, so the token reaches no log and no proxy.
    newLink: () => `${origin}/#link=${sessions.invite()}`,
    close: async () => {
      for (const socket of server.websocketServer.clients) socket.terminate();
      await Promise.all([server.close(), state.jobs.close()]);
      state.cluster.close();
    },
  };
}

async function kubeconfigOf({ dataDir, kubeconfig }: ClusterTarget): Promise<string> {
  if (kubeconfig === undefined)
    return (await openAdminAccess(dataDir, { platform: systemPlatform })).directory.paths.kubeconfig;
  await loadKubeconfig(kubeconfig, { platform: systemPlatform }).catch((cause: unknown) => {
    const remedy = "`triarch kubeconfig` on a server prints one";
    throw new OperationError("unreadable", `cannot use ${kubeconfig}: ${messageOf(cause)}`, { remedy, cause });
  });
  return resolve(kubeconfig);
}

async function addRoutes(
  server: FastifyInstance,
  { state, sessions, assetsFolder }: { state: ConsoleState; sessions: Sessions; assetsFolder: string },
): Promise<void> {
  await server.register(websocket, { options: { maxPayload: messageBytesMax, handleProtocols: () => socketProtocol } });
  server.addHook("onRequest", async (request, reply) => {
    void reply.headers(securityHeaders);
    const rejection = rejectionOf(request.headers, request.method === "GET" && !request.ws);
    return rejection === undefined ? undefined : reply.code(403).type("text/plain").send(rejection);
  });
  for (const [path, { file, type }] of Object.entries(assets)) {
    const content = await readFile(join(assetsFolder, file));
    server.get(path, (_request, reply) => reply.type(type).send(content));
  }
  server.post("/session", (request, reply) => {
    const { link } = Object(request.body) as { readonly link?: unknown };
    const session = typeof link === "string" ? sessions.exchange(link) : undefined;
    return session === undefined ? reply.code(401).send({}) : reply.send({ session });
  });
  server.get("/live", { websocket: true }, (socket, request) => {
    const offered = request.headers["sec-websocket-protocol"]?.split(/\s*,\s*/) ?? [];
    // A browser does not show the status of a rejected upgrade to the page, but it shows a close code.
    if (sessions.has(offered[1] ?? "")) new PageSocket(socket, state);
    else socket.close(sessionRejectedCode);
  });
}
