// One master: the store thread and the API server over it, started and stopped in the right order.
import type { StaticToken } from "@triarch/auth";
import type { StoreClient } from "@triarch/etcd-server";
import { createLogger, createRegistry, type Logger } from "@triarch/telemetry";
import type { FrontProxyCredentials } from "../aggregation/front-proxy.ts";
import type { AuditOptions } from "../audit/audit.ts";
import type { ServerTls } from "../transport/app.ts";
import type { ListenAddress } from "../transport/listeners.ts";
import type { KubeletCredentials } from "../kubelet/kubelet-access.ts";
import type { ManifestOptions } from "../manifests/manifest-controller.ts";
import { CredentialReloader } from "./credential-reload.ts";
import { liveCredentials } from "./live-credentials.ts";
import type { SecurityOptions } from "./security-config.ts";
import { startStoreWorker, type StoreThreadOptions } from "./store-worker.ts";

export interface MasterOptions extends StoreThreadOptions, SecurityOptions {
  readonly listen: readonly ListenAddress[];
  /** Undefined: plain HTTP, which is refused on anything but loopback. */
  readonly tls: ServerTls | undefined;
  /** Where other machines reach this master; undefined: it is not put into the `kubernetes` service. */
  readonly advertise: ListenAddress | undefined;
  readonly tokens: readonly StaticToken[];
  readonly furnishesNamespaces?: boolean | undefined;
  readonly kubeletClient: KubeletCredentials | undefined;
  readonly frontProxy?: FrontProxyCredentials | undefined;
  readonly serviceCidr: string;
  /** Seats of all priority levels. Default: 600. */
  readonly seatsTotal?: number | undefined;
  readonly defaultTolerationSeconds?: number | undefined;
  readonly audit?: AuditOptions | undefined;
  readonly manifests?: ManifestOptions | undefined;
}

export interface RunningMaster {
  readonly addresses: readonly ListenAddress[];
  readonly etcdUrl: string | undefined;
  /** Resolves with what was wrong when the master can't go on; it has to be ended then. */
  readonly failed: Promise<Error>;
  /** Resolves when the store thread has responded. It needs no quorum. */
  pingStore(): Promise<void>;
  close(): Promise<void>;
}

/** Longest a start waits for the cluster to have a leader and answer; other masters may still be on their way. */
const leaderWaitMs = 60_000;
const leaderRetryMs = 100;
const catchUpLogPeriodMs = 5_000;

/** @throws Error | UsageError in one clear line: port, data directory, certificates, no quorum */
export async function startApiServer(options: MasterOptions, signal?: AbortSignal): Promise<RunningMaster> {
  checkPlainHttp(options);
  const logger = createLogger({ component: "apiserver", levels: options.logLevels }).child({ master: options.name });
  const starting = startStoreWorker(options);
  // Loading the API's code takes a second, in which the store thread can read its disk.
  const loading = import("./api-server.ts");
  const storeStarted = new AbortController();
  // A large store takes longer than that, and this thread would be idle.
  loading
    .then(async () => (await import("./prepare-openapi.ts")).prepareOpenApi(storeStarted.signal))
    .catch(() => undefined); // thrown below, where the store is closed again
  const worker = await starting.finally(() => storeStarted.abort());
  const metrics = createRegistry("apiserver");
  const reloader = new CredentialReloader(options.credentialFiles, logger, metrics);
  try {
    const { serveApi } = await loading;
    const waited = new AbortController();
    const failed = worker.failed.then((error) => {
      waited.abort();
      throw error;
    });
    const stopWaiting = AbortSignal.any(signal === undefined ? [waited.signal] : [signal, waited.signal]);
    await Promise.race([waitForLeader(worker.store, logger, stopWaiting), failed]);
    if (options.serviceAccountKeyPem === undefined) {
      const missing = { setting: "serviceAccounts.keyFile" };
      logger.warn(missing, "no shared signing key is configured; service account tokens are valid only on this master");
    }
    const serving = serveApi({
      ...options,
      ...liveCredentials(options, reloader),
      clientCaFile: options.credentialFiles?.api?.caFile,
      logger,
      signal: stopWaiting,
      store: worker.store,
      storeMetrics: () => worker.metrics(),
      metrics,
    });
    const server = await Promise.race([serving, failed]);
    return {
      addresses: server.addresses,
      etcdUrl: worker.etcdUrl,
      failed: worker.failed,
      pingStore: () => worker.ping(),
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
 * Waits for a linearizable read. Time does not count while there is a leader: receiving its snapshot can take minutes.
 * @throws Error when there was no leader in time, or the start was cancelled
 */
async function waitForLeader(store: StoreClient, logger: Logger, signal: AbortSignal): Promise<void> {
  let loggedMs = performance.now();
  let endMs = loggedMs + leaderWaitMs;
  for (;;) {
    if (signal.aborted) throw new Error("start-up was cancelled");
    try {
      await store.readBarrier();
      return;
    } catch (error) {
      const status = await store.status().catch(() => undefined);
      const nowMs = performance.now();
      if (status !== undefined && status.leaderId !== 0n) {
        endMs = nowMs + leaderWaitMs;
        if (nowMs - loggedMs >= catchUpLogPeriodMs) {
          loggedMs = nowMs;
          logger.info({ appliedIndex: status.appliedIndex }, "waiting for the store to catch up with the leader");
        }
      }
      if (nowMs > endMs) {
        const why = `no leader within ${leaderWaitMs / 1000} s: start a majority of the masters, and check that they reach each other`;
        throw new Error(why, { cause: error });
      }
    }
    await new Promise((resolve) => setTimeout(resolve, leaderRetryMs));
  }
}

function checkPlainHttp({ tls, listen }: MasterOptions): void {
  if (tls !== undefined) return;
  const open = listen.find(({ host }) => !host.startsWith("127.") && host !== "localhost" && host !== "::1");
  if (open !== undefined) {
    throw new Error(
      `plain HTTP on ${open.host}:${open.port} would be open to the network; use TLS or a loopback address`,
    );
  }
}
