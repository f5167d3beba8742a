// The store thread seen from the API thread: starts it, connects the bridge, notices when it dies.
import { MessageChannel, Worker } from "node:worker_threads";
import { connectStore, type StoreClient } from "@triarch/etcd-server";
import type { ListenAddress } from "../transport/listeners.ts";
import type { CredentialFiles } from "./credential-reload.ts";
import type { StoreTuning } from "./store-config.ts";

/** Everything the store thread needs; plain data, so that it can be sent to it. */
export interface StoreThreadOptions {
  readonly name: string;
  readonly dataDir: string;
  readonly clusterToken: string;
  readonly initialCluster: readonly ClusterMember[];
  /** Of a cluster whose membership has changed since it began; then every member of `initialCluster` has an id. */
  readonly clusterId?: bigint | undefined;
  /** A new member of a running cluster. */
  readonly join?: boolean;
  readonly peer: {
    readonly listen: ListenAddress;
    /** Overrides the peer URLs of members that have moved. */
    readonly urlsFile?: string | undefined;
    readonly tls: { readonly ca: string; readonly cert: string; readonly key: string } | undefined;
  };
  /** The etcd port; undefined: none. */
  readonly etcd:
    | {
        readonly listen: ListenAddress;
        readonly tls: { readonly cert: string; readonly key: string; readonly clientCa: string };
      }
    | undefined;
  /** Default: as the store has it. */
  readonly tuning?: StoreTuning;
  /** Certificates and keys are reloaded when these files change. */
  readonly credentialFiles?: CredentialFiles | undefined;
  readonly logLevels: string;
}

export interface ClusterMember {
  readonly name: string;
  /** Undefined: follows from the peer URL and the cluster's token. */
  readonly id?: bigint | undefined;
  readonly peerUrl: string;
  readonly clientUrl: string | undefined;
}

export type StoreThreadReport =
  | { readonly kind: "started"; readonly etcdUrl: string | undefined }
  | { readonly kind: "pong" }
  /** Undefined: the collection failed, which the thread has logged. */
  | { readonly kind: "metrics"; readonly text: string | undefined }
  /** It could not start. */
  | { readonly kind: "refused"; readonly message: string }
  /** It ran and can't go on. */
  | { readonly kind: "fatal"; readonly message: string };

export type StoreThreadOrder = "ping" | "metrics" | "stop";

export interface StoreWorker {
  readonly store: StoreClient;
  readonly etcdUrl: string | undefined;
  /** Resolves with what was wrong when the thread ends without having been asked to. */
  readonly failed: Promise<Error>;
  /** Resolves when the thread's event loop has turned. */
  ping(): Promise<void>;
  /** The store's metrics in Prometheus' text format. Concurrent calls share one collection. */
  metrics(): Promise<string>;
  /** Hands over, makes everything durable, ends the thread. */
  close(): Promise<void>;
}

/**
 * Three times a semi-space. The store makes much garbage outside the heap (rows, messages), which is freed with the young
 * generation. V8 counts what waits there against the old one: with semi-spaces of 8 MiB it marked the whole heap once a
 * second while pods were made, with 2 MiB half as often.
 */
const youngGenerationMiB = 6;

/** Longest a stop waits for the store to make everything durable; what is left is in its log. */
const stopTimeoutMs = 10_000;

/** @throws Error saying why the store can't start: its data directory, its ports, its options */
export async function startStoreWorker(given: StoreThreadOptions): Promise<StoreWorker> {
  // A master's other options cannot all be cloned: the audit policy is a function.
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
  } satisfies Record<keyof StoreThreadOptions, unknown>;
  const { port1, port2 } = new MessageChannel();
  const module = import.meta.url.endsWith(".ts") ? "../store-thread.ts" : "./store-thread.js";
  const worker = new Worker(new URL(module, import.meta.url), {
    workerData: { options, port: port2 },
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
      // A busy thread hears of a refusal and of the exit behind it at once: the refusal says why.
      if (report.kind === "refused" || report.kind === "fatal") resolve(new Error(report.message));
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
      const timer = setTimeout(() => void worker.terminate(), stopTimeoutMs);
      await exited;
      clearTimeout(timer);
      port1.close();
    },
  };
}

async function firstReport(worker: Worker): Promise<Exclude<StoreThreadReport, { readonly kind: "pong" | "metrics" }>> {
  return new Promise((resolve) => worker.once("message", resolve));
}
