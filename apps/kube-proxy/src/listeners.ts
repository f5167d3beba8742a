// The TCP ports that kube-proxy itself serves for Services. A port that is busy is retried.
import { once } from "node:events";
import { createServer as createHttpServer, type RequestListener } from "node:http";
import { connect, createServer, type Server, type Socket } from "node:net";
import type { Service } from "@triarch/apimachinery";
import { systemTimers } from "@triarch/base";
import { objectKey } from "@triarch/client";
import { joinStreams, limitConnections } from "@triarch/net";
import { isClusterCaller } from "./cluster-callers.ts";
import type { ProxyContext } from "./context.ts";
import { isPlainIp } from "./flags.ts";
import { proxyHealthReport } from "./health-report.ts";
import { probeHeader } from "./path-prober.ts";
import { parseReportRequest } from "./pod-paths/report-request.ts";
import { probesPaths } from "./pod-routing.ts";
import { reservedTcpPorts } from "./protected-hosts.ts";
import { suspectPath } from "./reachability/reachability.ts";
import { SyncLoop } from "./sync-loop.ts";

const connectionsMax = 1024;
/** The time that a client has for a whole request. */
const requestTimeoutMs = 5_000;

interface Listener {
  readonly port: number;
  /** The server is replaced when this changes. */
  readonly identity: string;
  readonly create: () => Server;
}

/** On a node: /healthz and the health check node ports. On another host: TCP node ports, on 127.0.0.1 only. */
export function listenersLoop(context: ProxyContext): SyncLoop {
  const { flags, informers, resources } = context;
  const running = new Map<string, () => void>();
  resources.defer(() => running.forEach((close) => close()));
  const loop = new SyncLoop("listeners", flags.syncPeriod, async () => {
    const services = ["NodePort", "LoadBalancer"].flatMap(
      (type) => context.view()?.services.byIndex("type", type) ?? [],
    );
    const reserved = reservedTcpPorts(flags);
    const listeners = services
      .flatMap((service) => (flags.host ? loopbackNodePorts(service) : healthCheck(service, context)))
      // A listener could take the port of a component while that restarts.
      .filter(({ port }) => port > 0 && !reserved.includes(port));
    if (!flags.host) listeners.push(healthz(context));
    const wanted = new Map(listeners.map((listener) => [`${listener.port} ${listener.identity}`, listener]));
    for (const [key, close] of running) if (!wanted.has(key) && running.delete(key)) close();
    const errors: string[] = [];
    for (const [key, listener] of wanted) {
      if (running.has(key)) continue;
      await listen(listener, flags.host ? "127.0.0.1" : undefined).then(
        (close) => running.set(key, close),
        (error: Error) => errors.push(error.message),
      );
    }
    if (errors.length > 0) throw new Error(errors.join("; "));
  });
  informers.services.onChange(loop.request);
  return loop;
}

async function listen({ port, create }: Listener, host: string | undefined): Promise<() => void> {
  const sockets = new Set<Socket>();
  const server = create().on("connection", (socket) => sockets.add(socket.once("close", () => sockets.delete(socket))));
  limitConnections(server, connectionsMax);
  await once(server.listen(port, host), "listening");
  return () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
}

/** Each connection serves one request, and is closed after the timeout however slowly its client sends or reads. */
export function createHealthServer(listener: RequestListener, timeoutMs = requestTimeoutMs): Server {
  const server = createHttpServer((request, response) => {
    response.setHeader("connection", "close");
    listener(request, response);
  });
  return server.on("connection", (socket) => {
    const deadline = setTimeout(() => socket.destroy(), timeoutMs);
    socket.once("close", () => clearTimeout(deadline));
  });
}

function healthz(context: ProxyContext): Listener {
  const { flags, isHealthy, lastSyncMs, view, prober, reachability, podReachability, component } = context;
  const create = (): Server =>
    createHealthServer((request, response) => {
      const { url = "", method, socket } = request;
      const [isSuspicion, reportRequest] = [method === "POST" && url.startsWith(suspectPath), parseReportRequest(url)];
      if ((isSuspicion || reportRequest) && !isClusterCaller(socket.remoteAddress ?? "", flags.clusterCidr, view()))
        return void response.writeHead(403).end();
      if (isSuspicion) {
        const name = url.slice(suspectPath.length);
        reachability.suspect(name);
        podReachability.suspect(name);
        return void response.writeHead(202).end();
      }
      if (reportRequest !== undefined) {
        return void podReachability.serveReport(reportRequest).then((report) => {
          response.writeHead(report === undefined ? 503 : 200, { "content-type": "application/json" });
          response.end(JSON.stringify(report ?? {}));
        });
      }
      if (probesPaths(flags)) response.setHeader(probeHeader, "1");
      const { statusCode, body } = proxyHealthReport(url, {
        isHealthy: isHealthy(),
        lastSyncMs: lastSyncMs(),
        nowMs: component.clock.nowMs(),
        node: view()?.nodes.get(flags.nodeName),
      });
      response.writeHead(statusCode, { "content-type": "application/json" }).end(JSON.stringify(body));
    }).on("connection", (socket) => prober.noteConnection(socket.remoteAddress));
  return { port: flags.healthzPort, identity: "healthz", create };
}

/** Responds with 200 while this node has a ready endpoint of the Service, and with 503 otherwise. */
function healthCheck(service: Service, { flags, view, isHealthy }: ProxyContext): Listener[] {
  const { namespace, name } = service.metadata ?? {};
  const port = service.spec?.healthCheckNodePort ?? 0;
  const create = (): Server =>
    createHealthServer((_request, response) => {
      const local = (view()?.slices.byIndex("service", objectKey(service)) ?? [])
        .flatMap((slice) => slice.endpoints ?? [])
        .filter(({ nodeName, conditions }) => nodeName === flags.nodeName && conditions?.ready !== false);
      const localEndpoints = new Set(local.map(({ targetRef, addresses }) => targetRef?.uid ?? addresses?.[0])).size;
      response.writeHead(localEndpoints > 0 && isHealthy() ? 200 : 503, {
        "content-type": "application/json",
        "x-load-balancing-endpoint-weight": localEndpoints,
      });
      response.end(JSON.stringify({ service: { namespace, name }, localEndpoints, serviceProxyHealthy: isHealthy() }));
    });
  return port === 0 ? [] : [{ port, identity: objectKey(service), create }];
}

/** Relayed in user space, because NAT from 127.0.0.1 would need route_localnet on the host. */
function loopbackNodePorts({ spec }: Service): Listener[] {
  return (spec?.ports ?? []).flatMap(({ port, nodePort, protocol }) => {
    const host = spec?.clusterIP;
    if (host === undefined || nodePort === undefined || protocol !== "TCP") return [];
    // `connect` would throw for such a port, or look the host up as a name.
    if (!isPlainIp(host) || port < 1 || port > 65_535) return [];
    const options = { allowHalfOpen: true, noDelay: true };
    const relay = (client: Socket): void =>
      joinStreams(client, connect({ ...options, host, port }), { timers: systemTimers });
    return [{ port: nodePort, identity: `${host} ${port}`, create: () => createServer(options, relay) }];
  });
}
