// The store thread, which `startStoreWorker` runs as a worker. It starts the member, serves the bridge and the etcd
// port, and stops on request.
import type { MessagePort } from "node:worker_threads";
import { assertDefined, messageOf } from "@triarch/base";
import { startEtcdGrpc, startWaitingPort, type EtcdGrpc } from "@triarch/etcd-grpc";
import { serveStore, startStoreMember, type StartExtension } from "@triarch/etcd-server";
import type { Platform } from "@triarch/platform";
import { createLogger, createRegistry, silentLogger, type Logger, type Registry } from "@triarch/telemetry";
import { revokedFileBeside } from "@triarch/pki";
import { CredentialReloader } from "./credential-reload.ts";
import { raiseDuringElections } from "./election-priority.ts";
import { knownMembers, movedPeerUrl } from "./moved-peers.ts";
import { processPriority } from "./process-priority.ts";
import { SharedInteger } from "./shared-integer.ts";
import { SharedTimestamp } from "./shared-timestamp.ts";
import type { StoreTuning } from "./store-config.ts";
import type { StoreThreadOptions, StoreThreadOrder, StoreThreadReport } from "./store-worker.ts";

/** Builds the member's extension from the `store` section of the configuration. An error fails the start. */
export type StoreThreadExtension = (
  tuning: StoreTuning,
  telemetry: { readonly logger: Logger; readonly registry: Registry },
) => StartExtension;

interface StoreThreadData {
  readonly options: StoreThreadOptions;
  readonly port: MessagePort;
  readonly quorumContactBuffer: SharedArrayBuffer;
  /** Of a `SharedInteger`: the distance to the farthest voter. */
  readonly distanceBuffer: SharedArrayBuffer;
}

/** Runs the calling worker as a store thread. Resolves once it has reported the outcome of its start. */
export async function runStoreThread(platform: Platform, extension: StoreThreadExtension): Promise<void> {
  const data = platform.threads.workerData as StoreThreadData;
  const { name, logLevels } = data.options;
  const logger = createLogger({ component: "store", levels: logLevels }, { platform }).child({ server: name });
  const registry = createRegistry();
  try {
    const stop = await startServing(platform, data, extension, logger, registry);
    parent(platform).on("message", (order: StoreThreadOrder) => {
      if (order === "ping") return report(platform, { kind: "pong" });
      if (order === "metrics") return void reportMetrics(platform, registry, logger);
      stop().then(
        () => platform.process.exit(0),
        (error: unknown) => {
          report(platform, { kind: "fatal", message: `the store did not stop cleanly: ${String(error)}` });
          platform.process.exit(1);
        },
      );
    });
  } catch (error) {
    report(platform, { kind: "startFailed", message: messageOf(error) });
  }
}

/** @returns a function that stops the store */
async function startServing(
  platform: Platform,
  data: StoreThreadData,
  extension: StoreThreadExtension,
  logger: Logger,
  registry: Registry,
): Promise<() => Promise<void>> {
  const { options, port } = data;
  const quorumContact = new SharedTimestamp(platform, data.quorumContactBuffer);
  const distance = new SharedInteger(data.distanceBuffer);
  const { name, dataDir, clusterToken, initialCluster, clusterId, join, peer } = options;
  const ownClientUrl = initialCluster.find((member) => member.name === name)?.clientUrl;
  // The API thread follows the same files and does the logging.
  const reloader = new CredentialReloader(platform, options.credentialFiles, silentLogger);
  const peerCaFile = options.credentialFiles?.peer?.caFile;
  const guardedPeerTls = peer.tls && { ...peer.tls, revokedFile: peerCaFile && revokedFileBeside(peerCaFile) };
  const peerTls = reloader.tls("peer", guardedPeerTls, ["cert", "key", "ca"]);
  const etcdCaFile = options.credentialFiles?.etcd?.caFile;
  const etcdTls = options.etcd?.tls && {
    ...options.etcd.tls,
    revokedFile: etcdCaFile && revokedFileBeside(etcdCaFile),
  };
  const tls = reloader.tls("etcd", etcdTls, ["cert", "key", "clientCa"]);
  let waiting: Promise<EtcdGrpc> | undefined;
  const store = await startStoreMember(platform, {
    name,
    dataDir,
    clusterToken,
    initialMembers: initialCluster.map(({ name: memberName, peerUrl, id }) => {
      return { name: memberName, peerUrls: [peerUrl], ...(id === undefined ? {} : { id }) };
    }),
    ...(clusterId === undefined ? {} : { clusterId }),
    ...(join === undefined ? {} : { join }),
    listenPeer: peer.listen,
    applicationVersion: data.options.applicationVersion,
    knownMembers: () => (peer.urlsFile === undefined ? new Map() : knownMembers(platform, peer.urlsFile)),
    movedPeerUrl: (id) => (peer.urlsFile === undefined ? undefined : movedPeerUrl(platform, peer.urlsFile, id)),
    ...(ownClientUrl === undefined ? {} : { clientUrls: [ownClientUrl] }),
    ...(peerTls === undefined ? {} : { peerTls }),
    ...options.tuning,
    startExtension: extension(options.tuning ?? {}, { logger, registry }),
    registry,
    logger,
    onWaiting: (reason) => {
      if (options.etcd === undefined || waiting !== undefined) return;
      const { listen } = options.etcd;
      waiting = startWaitingPort({ ...listen, tls, logger, reason: `${reason}; waiting to start` }, { platform });
      waiting.catch((error: unknown) => logger.warn({ error }, "failed to open the etcd port while waiting to start"));
    },
    idleMs: () => platform.threads.idleMs(),
    onQuorumContact: (distanceMs) => {
      quorumContact.setToNow();
      distance.value = distanceMs;
    },
    onFatal: (error) => report(platform, { kind: "fatal", message: `fatal store error: ${error.message}` }),
  });
  await waiting?.then((waitingPort) => waitingPort.close()).catch(() => undefined); // a failure was logged above
  const priority = processPriority(platform);
  if (priority !== undefined) store.server.onLeaderChange(raiseDuringElections(priority, platform.timers));
  const served = serveStore(port, store.server);
  let etcd: EtcdGrpc | undefined;
  try {
    if (options.etcd !== undefined) {
      const { listen } = options.etcd;
      etcd = await startEtcdGrpc({ server: store.server, ...listen, tls, logger, registry }, { platform });
    }
  } catch (error) {
    served.close();
    await store.close();
    throw error;
  }
  report(platform, { kind: "started", etcdUrl: etcd?.url });
  return async () => {
    reloader.close();
    await etcd?.close();
    served.close();
    await store.close();
    priority?.restore();
  };
}

async function reportMetrics(platform: Platform, registry: Registry, logger: Logger): Promise<void> {
  const text = await registry.metrics().catch((error: unknown) => {
    logger.warn({ error }, "failed to collect metrics");
    return undefined;
  });
  report(platform, { kind: "metrics", text });
}

function report(platform: Platform, message: StoreThreadReport): void {
  parent(platform).postMessage(message);
}

function parent(platform: Platform): MessagePort {
  return assertDefined(platform.threads.parentPort, "the store thread runs only as a worker");
}
