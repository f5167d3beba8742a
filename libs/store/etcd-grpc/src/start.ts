// The etcd port: gRPC and plain HTTP on one listener.
import { isUtf8 } from "node:buffer";
import type { IncomingHttpHeaders } from "node:http2";
import type { EtcdServer } from "@triarch/etcd-server";
import type { WithPlatform } from "@triarch/platform";
import type { Logger, Registry } from "@triarch/telemetry";
import { Callers, credentialsOf, type Methods } from "./auth-callers.ts";
import { etcdMetrics } from "./etcd-metrics.ts";
import { serveStream, type Dispatcher } from "./grpc-server.ts";
import { LeaderMonitor } from "./leader-monitor.ts";
import { PartialMessages } from "./partial-messages.ts";
import { guardPings, keepaliveMinTimeMsDefault } from "./ping-guard.ts";
import { etcdVersion, PlainHttp } from "./plain-http.ts";
import { defaultPortLimits, type PortLimits } from "./port-limits.ts";
import { PortListener, type PortTls } from "./port-listener.ts";
import { etcdServices } from "./services.ts";
import { GrpcError, grpcCodes } from "./status.ts";

const progressNotifyDefaultMs = 600_000;
const expireIntervalMs = 500;

export interface EtcdGrpcOptions {
  readonly server: EtcdServer;
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** Undefined serves plaintext, which must be requested explicitly. */
  readonly tls: PortTls | undefined;
  readonly logger: Logger;
  readonly registry: Registry;
  readonly progressNotifyIntervalMs?: number;
  /** Streams with the `hasleader` header fail after this long without a leader. Default 1.5 s. */
  readonly leaderlessMs?: number;
  /** A client that pings more often than this is disconnected. Default 5 s; 0 disables the limit. */
  readonly keepaliveMinTimeMs?: number;
  readonly limits?: Partial<PortLimits>;
}

export interface EtcdGrpc {
  readonly url: string;
  close(): Promise<void>;
}

/** @throws Error with `code` EADDRINUSE if the port is in use */
export async function startEtcdGrpc(options: EtcdGrpcOptions, { platform }: WithPlatform): Promise<EtcdGrpc> {
  const { server, registry, logger, tls } = options;
  const leader = new LeaderMonitor(platform, options);
  const nowMs = (): number => platform.clock.monotonicMs();
  const progressNotifyIntervalMs = options.progressNotifyIntervalMs ?? progressNotifyDefaultMs;
  const servicesOf = (as: EtcdServer): Methods =>
    etcdServices(platform, { server: as, progressNotifyIntervalMs, nowMs });
  const methods = servicesOf(server);
  const metrics = etcdMetrics(server, registry, etcdVersion, methods);
  const callers = new Callers(server, servicesOf);
  const limits = { ...defaultPortLimits, ...options.limits };
  const partial = new PartialMessages(limits, nowMs);
  const plain = new PlainHttp({
    server,
    callers,
    partial,
    registry,
    logger,
    onHealth: (isHealthy) => metrics.healthChecked(isHealthy),
  });
  const paths = new Set(methods.keys());
  const dispatcher: Dispatcher = {
    paths,
    methodsFor: (stream, headers) => {
      const credentials = credentialsOf(stream, headers);
      return leader.admit(headers)?.then(() => callers.methodsFor(credentials)) ?? callers.methodsFor(credentials);
    },
    admit: checkApiVersion,
    streamOpened: (headers, fail) => leader.watch(headers, fail),
    serveOther: (stream, headers) => plain.serveStream(stream, headers),
    onStarted: (path) => metrics.callStarted(path),
    onFinished: (path, code, seconds) => metrics.callFinished(path, code, seconds),
    partial,
    logger,
  };
  const minTimeMs = options.keepaliveMinTimeMs ?? keepaliveMinTimeMsDefault;
  const listener = new PortListener(
    platform,
    tls,
    {
      onStream: (stream, headers) => serveStream(platform, dispatcher, stream, headers),
      onHttp1: (request, response) => plain.serveHttp1(request, response),
      onSession: (session) => guardPings(session, minTimeMs, nowMs),
      onSocket: (socket) => metrics.socketOpened(socket),
    },
    logger,
    limits,
  );
  const port = await listener.listen(options.host, options.port);
  const expiry = platform.timers.poll(expireIntervalMs, () => partial.expire());
  return {
    url: `${tls === undefined ? "http" : "https"}://${options.host}:${port}`,
    close: async () => {
      expiry.cancel();
      leader.close();
      metrics.close();
      await listener.close();
    },
  };
}

/** The header is optional, but must be valid UTF-8 if present. */
function checkApiVersion(headers: IncomingHttpHeaders): void {
  const version = headers["client-api-version"];
  if (typeof version !== "string" || isUtf8(Buffer.from(version, "latin1"))) return;
  throw new GrpcError(grpcCodes.invalidArgument, "etcdserver: invalid client api version");
}
