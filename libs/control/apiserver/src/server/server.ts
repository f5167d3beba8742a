// Starts and stops one server: the store thread and the API server that uses it.
import { kubernetesVersion } from "@triarch/apimachinery";
import type { StaticToken } from "@triarch/auth";
import type { StoreClient } from "@triarch/etcd-server";
import type { Platform } from "@triarch/platform";
import { createLogger, createRegistry, type Logger } from "@triarch/telemetry";
import type { FrontProxyCredentials } from "../aggregation/front-proxy.ts";
import type { AuditOptions } from "../audit/audit.ts";
import type { ServerTls } from "../transport/app.ts";
import type { ListenAddress } from "../transport/listeners.ts";
import type { KubeletCredentials } from "../kubelet/kubelet-access.ts";
import type { ManifestOptions } from "../manifests/manifest-controller.ts";
import type { StartRouteExtension } from "../request/extension.ts";
import type { NodePortOptions } from "../services/node-ports.ts";
import { CredentialReloader } from "./credential-reload.ts";
import { liveCredentials } from "./live-credentials.ts";
import type { SecurityOptions } from "./security-config.ts";
import type { TestServerOptions } from "./serve-options.ts";
import { startStoreWorker, type StoreThreadOptions } from "./store-worker.ts";

export interface ServerOptions extends StoreThreadOptions, SecurityOptions {
  readonly listen: readonly ListenAddress[];
  /** Undefined means plain HTTP, which is allowed only on loopback addresses. */
  readonly tls: ServerTls | undefined;
  /** The address at which other machines reach this server. If undefined, it is not a `kubernetes` service endpoint. */
  readonly advertise: ListenAddress | undefined;
  readonly tokens: readonly StaticToken[];
  readonly furnishesNamespaces?: boolean | undefined;
  /** No flag or configuration file sets it. */
  readonly test?: TestServerOptions | undefined;
  readonly kubeletClient: KubeletCredentials | undefined;
  readonly frontProxy?: FrontProxyCredentials | undefined;
  readonly serviceCidr: string;
  readonly nodePorts?: NodePortOptions | undefined;
  /** Seats of all priority levels. Default: 600. */
  readonly seatsTotal?: number | undefined;
  readonly defaultTolerationSeconds?: number | undefined;
  readonly audit?: AuditOptions | undefined;
  readonly manifests?: ManifestOptions | undefined;
  /** The program supplies these. */
  readonly startRouteExtension?: StartRouteExtension | undefined;
  readonly problemMetrics?: (() => Promise<string>) | undefined;
}

export interface RunningApiServer {
  readonly addresses: readonly ListenAddress[];
  readonly etcdUrl: string | undefined;
  /** Resolves with the cause of a fatal failure. The caller must then stop the server. */
  readonly failed: Promise<Error>;
  /** Resolves when the store thread has responded. It needs no quorum. */
  pingStore(): Promise<void>;
  /** Whether its member leads the store. */
  isLeader(): Promise<boolean>;
  close(): Promise<void>;
}

/** How long start-up waits for a leader. The other servers may still be starting. */
const leaderWaitMs = 60_000;
/** Until then, other work would compete with the start of the store. */
const slowStoreMs = 2_000;
const leaderRetryMs = 100;
const catchUpLogPeriodMs = 5_000;

/**
 * @param storeThread the module that the store thread runs, which calls `runStoreThread`
 * @throws Error | UsageError with a one-line message about the port, data directory, certificates or quorum
 */
export async function startServer(
  platform: Platform,
  options: ServerOptions,
  storeThread: URL,
  signal?: AbortSignal,
): Promise<RunningApiServer> {
  checkPlainHttp(options);
  checkFaults(options);
  const logger = createLogger({ component: "apiserver", levels: options.logLevels }, { platform }).child({
    server: options.name,
  });
  const applicationVersion = Number(kubernetesVersion.minor);
  const starting = startStoreWorker(platform, { ...options, applicationVersion }, storeThread);
  // Loading the API modules takes a second, during which the store thread reads its data.
  const loading = import("./api-server.ts");
  const storeStarted = new AbortController();
  // A large store takes longer to open, so use the idle time to build the OpenAPI documents.
  loading
    .then(() => platform.timers.sleep(slowStoreMs, { signal: storeStarted.signal }))
    .then(async () => (await import("./prepare-openapi.ts")).prepareOpenApi(storeStarted.signal))
    .catch(() => undefined); // `await loading` below rethrows the error and closes the store
  const worker = await starting.finally(() => storeStarted.abort());
  const metrics = createRegistry("apiserver");
  const reloader = new CredentialReloader(platform, options.credentialFiles, logger, metrics);
  try {
    const { serveApi } = await loading;
    const waited = new AbortController();
    const failed = worker.failed.then((error) => {
      waited.abort();
      throw error;
    });
    const stopWaiting = AbortSignal.any(signal === undefined ? [waited.signal] : [signal, waited.signal]);
    await Promise.race([waitForLeader(platform, worker.store, logger, stopWaiting), failed]);
    if (options.serviceAccountKeyPem === undefined) {
      const missing = { setting: "serviceAccounts.keyFile" };
      logger.warn(missing, "no shared signing key is configured; service account tokens are valid only on this server");
    }
    const serving = serveApi(platform, {
      ...options,
      ...liveCredentials(platform, options, reloader),
      clientCaFile: options.credentialFiles?.api?.caFile,
      logger,
      signal: stopWaiting,
      store: worker.store,
      storeMetrics: () => worker.metrics(),
      quorumContactAgeMs: () => worker.quorumContactAgeMs(),
      quorumDistanceMs: () => worker.quorumDistanceMs(),
      metrics,
    });
    const server = await Promise.race([serving, failed]);
    return {
      addresses: server.addresses,
      etcdUrl: worker.etcdUrl,
      failed: worker.failed,
      pingStore: () => worker.ping(),
      isLeader: async () => (await worker.store.status()).role === "leader",
      close: async () => {
        reloader.close();
        await server.close();
        await worker.close();
      },
    };
  } catch (error) {
    reloader.close();
    await worker.close();
    throw error;
  }
}

/**
 * Waits until a linearizable read succeeds. The timeout does not run while a leader is known, because receiving its
 * snapshot can take minutes.
 * @throws Error if no leader was elected in time, or start-up was cancelled
 */
async function waitForLeader(
  platform: Platform,
  store: StoreClient,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  let loggedMs = platform.clock.monotonicMs();
  let endMs = loggedMs + leaderWaitMs;
  for (;;) {
    if (signal.aborted) throw new Error("start-up was cancelled");
    try {
      await store.readBarrier();
      return;
    } catch (error) {
      const status = await store.status().catch(() => undefined);
      const nowMs = platform.clock.monotonicMs();
      if (status !== undefined && status.leaderId !== 0n) {
        endMs = nowMs + leaderWaitMs;
        if (nowMs - loggedMs >= catchUpLogPeriodMs) {
          loggedMs = nowMs;
          logger.info({ appliedIndex: status.appliedIndex }, "waiting for the store to catch up with the leader");
        }
      }
      if (nowMs > endMs) {
        const why = `no leader within ${leaderWaitMs / 1000} s: start a majority of the servers, and check that they reach each other`;
        throw new Error(why, { cause: error });
      }
    }
    await platform.timers.sleep(leaderRetryMs);
  }
}

function isLoopback({ host }: ListenAddress): boolean {
  return host.startsWith("127.") || host === "localhost" || host === "::1";
}

/** The members of every cluster, even a local one, use TLS between them. */
function checkFaults({ test, listen, peer }: ServerOptions): void {
  if (test?.faults === undefined) return;
  if (peer.tls !== undefined || ![...listen, peer.listen].every(isLoopback))
    throw new Error("faults can be injected only into a test's server on loopback, not into a cluster");
}

function checkPlainHttp({ tls, listen }: ServerOptions): void {
  if (tls !== undefined) return;
  const open = listen.find((address) => !isLoopback(address));
  if (open !== undefined) {
    throw new Error(
      `plain HTTP on ${open.host}:${open.port} would be open to the network; use TLS or a loopback address`,
    );
  }
}
