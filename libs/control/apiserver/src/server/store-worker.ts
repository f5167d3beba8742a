// The API thread's handle on the store thread: it starts the thread, connects the bridge and detects its exit.
import type { Worker } from "node:worker_threads";
import { connectStore, type StoreClient } from "@triarch/etcd-server";
import type { Platform } from "@triarch/platform";
import type { ListenAddress } from "../transport/listeners.ts";
import type { CredentialFiles } from "./credential-reload.ts";
import type { StoreTuning } from "./store-config.ts";
import { SharedInteger } from "./shared-integer.ts";
import { SharedTimestamp } from "./shared-timestamp.ts";

/** The store thread's options. They must be plain data, because they are cloned into the thread. */
export interface StoreThreadOptions {
  readonly name: string;
  readonly dataDir: string;
  readonly clusterToken: string;
  readonly initialCluster: readonly ClusterMember[];
  /** Set once the cluster's membership has changed. Every member of `initialCluster` then has an id. */
  readonly clusterId?: bigint | undefined;
  /** A new member of a running cluster. */
  readonly join?: boolean;
  readonly peer: {
    readonly listen: ListenAddress;
    /** Overrides the peer URLs of members that have moved. */
    readonly urlsFile?: string | undefined;
    readonly tls: { readonly ca: string; readonly cert: string; readonly key: string } | undefined;
  };
  /** The etcd client port; disabled if undefined. */
  readonly etcd:
    | {
        readonly listen: ListenAddress;
        readonly tls: { readonly cert: string; readonly key: string; readonly clientCa: string };
      }
    | undefined;
  /** Overrides the store's defaults. */
  readonly tuning?: StoreTuning;
  /** Certificates and keys are reloaded when these files change. */
  readonly credentialFiles?: CredentialFiles | undefined;
  readonly logLevels: string;
  /** Announced to the other members: the minor release of Kubernetes that this server implements. */
  readonly applicationVersion?: number | undefined;
}

export interface ClusterMember {
  readonly name: string;
  /** Default: derived from the peer URL and the cluster token. */
  readonly id?: bigint | undefined;
  readonly peerUrl: string;
  readonly clientUrl: string | undefined;
}

export type StoreThreadReport =
  | { readonly kind: "started"; readonly etcdUrl: string | undefined }
  | { readonly kind: "pong" }
  /** `text` is undefined if the collection failed. The thread has logged the error. */
  | { readonly kind: "metrics"; readonly text: string | undefined }
  /** The store failed to start. */
  | { readonly kind: "startFailed"; readonly message: string }
  /** The store failed after it had started. */
  | { readonly kind: "fatal"; readonly message: string };

export type StoreThreadOrder = "ping" | "metrics" | "stop";

export interface StoreWorker {
  readonly store: StoreClient;
  readonly etcdUrl: string | undefined;
  /** Resolves with the cause if the thread exits unexpectedly. */
  readonly failed: Promise<Error>;
  /** Resolves when the thread's event loop has turned. */
  ping(): Promise<void>;
  /** The time since Raft's heartbeats last showed this member in a quorum and up to date. */
  quorumContactAgeMs(): number;
  /** To the farthest voter, as of that contact. It is 0 on a LAN. */
  quorumDistanceMs(): number;
  /** The store's metrics in Prometheus' text format. Concurrent calls share one collection. */
  metrics(): Promise<string>;
  /** Transfers leadership, flushes the store and stops the thread. */
  close(): Promise<void>;
}

/**
 * The young generation is three semi-spaces. The store creates much off-heap garbage (rows, messages) that is freed
 * only by a scavenge, and V8 counts it against the old generation until then. With 8 MiB semi-spaces, V8 ran a full
 * mark once a second while pods were created; with 2 MiB, half as often.
 */
const youngGenerationMiB = 6;

/** How long a stop waits for the store to flush. Anything not flushed is recovered from the write-ahead log. */
const stopTimeoutMs = 10_000;

/** @throws Error if the store cannot start because of its data directory, ports or options */
export async function startStoreWorker(
  platform: Platform,
  given: StoreThreadOptions,
  module: URL,
): Promise<StoreWorker> {
  // A server's other options cannot all be cloned: the audit policy is a function.
  const {
    name,
    dataDir,
    clusterToken,
    initialCluster,
    clusterId,
    join,
    peer,
    etcd,
    tuning,
    credentialFiles,
    logLevels,
    applicationVersion,
  } = given;
  const options = {
    name,
    dataDir,
    clusterToken,
    initialCluster,
    clusterId,
    join,
    peer,
    etcd,
    tuning,
    credentialFiles,
    logLevels,
    applicationVersion,
  } satisfies Record<keyof StoreThreadOptions, unknown>;
  const quorumContact = new SharedTimestamp(platform);
  const distance = new SharedInteger();
  const { port1, port2 } = platform.threads.channel();
  const worker = platform.threads.start(module, {
    workerData: { options, port: port2, quorumContactBuffer: quorumContact.buffer, distanceBuffer: distance.buffer },
    transferList: [port2],
    name: "store",
    resourceLimits: { maxYoungGenerationSizeMb: youngGenerationMiB },
  });
  const exited = new Promise<void>((resolve) => worker.once("exit", () => resolve()));
  let stopping = false;
  let pong: PromiseWithResolvers<void> | undefined;
  let scrape: PromiseWithResolvers<string | undefined> | undefined;
  void exited.then(() => scrape?.resolve(undefined));
  const failed = new Promise<Error>((resolve) => {
    worker.on("error", (error) => resolve(new Error(`the store thread failed: ${String(error)}`, { cause: error })));
    worker.on("message", (report: StoreThreadReport) => {
      // A busy thread can receive the failure report and the exit together. The report has the cause.
      if (report.kind === "startFailed" || report.kind === "fatal") resolve(new Error(report.message));
      if (report.kind === "metrics") {
        scrape?.resolve(report.text);
        scrape = undefined;
      }
      if (report.kind !== "pong") return;
      pong?.resolve();
      pong = undefined;
    });
    worker.once("exit", (code) => {
      if (!stopping) resolve(new Error(`the store thread exited with code ${code}`));
    });
  });
  const report = await Promise.race([firstReport(worker), failed]);
  if (report instanceof Error || report.kind !== "started") {
    stopping = true;
    port1.close();
    await worker.terminate();
    throw report instanceof Error ? report : new Error(report.message);
  }
  const store = connectStore(port1);
  return {
    store,
    etcdUrl: report.etcdUrl,
    failed,
    quorumContactAgeMs: () => quorumContact.ageMs(),
    quorumDistanceMs: () => distance.value,
    ping: () => {
      if (pong === undefined) worker.postMessage("ping" satisfies StoreThreadOrder);
      pong ??= Promise.withResolvers();
      return stopping ? Promise.resolve() : pong.promise;
    },
    metrics: async () => {
      if (scrape === undefined) worker.postMessage("metrics" satisfies StoreThreadOrder);
      scrape ??= Promise.withResolvers();
      const text = stopping ? undefined : await scrape.promise;
      if (text === undefined) throw new Error("the store did not report its metrics");
      return text;
    },
    close: async () => {
      if (stopping) return exited;
      stopping = true;
      const order: StoreThreadOrder = "stop";
      worker.postMessage(order);
      const timer = platform.timers.after(stopTimeoutMs, () => void worker.terminate());
      await exited;
      timer.cancel();
      port1.close();
    },
  };
}

async function firstReport(worker: Worker): Promise<Exclude<StoreThreadReport, { readonly kind: "pong" | "metrics" }>> {
  return new Promise((resolve) => worker.once("message", resolve));
}
