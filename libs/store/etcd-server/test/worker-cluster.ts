import { once } from "node:events";
import { MessageChannel, Worker } from "node:worker_threads";
import { freePorts } from "@triarch/test-support";
import { connectStore, type InitialMember, type StoreClient, type StoreStatus } from "../src/index.ts";
import { nextPoll } from "./local-cluster.ts";
import type { StartOrder } from "./store-worker.ts";

interface RunningMember {
  readonly worker: Worker;
  readonly store: StoreClient;
}

/** Threads whose member has stopped. A new thread needs a second of CPU time to load the sources. */
const idleWorkers: Worker[] = [];

/** A file's teardown. It never resolves if a stopped member has left a timer or a socket in its thread. */
export async function endIdleWorkers(): Promise<void> {
  for (const worker of idleWorkers.splice(0)) {
    worker.postMessage("exit");
    await once(worker, "exit");
  }
}

/**
 * Members in worker threads, connected over loopback, each with a client here. Killing one terminates its thread
 * abruptly.
 */
export class WorkerCluster {
  readonly #dataDir: string;
  readonly #members: readonly InitialMember[];
  readonly #running = new Map<string, RunningMember>();

  static async start(dataDir: string, size: number): Promise<WorkerCluster> {
    const ports = await freePorts(size);
    const members = ports.map((port, i) => ({ name: `m${i + 1}`, peerUrls: [`http://127.0.0.1:${port}`] }));
    const cluster = new WorkerCluster(dataDir, members);
    await Promise.all(members.map(({ name }) => cluster.startMember(name)));
    return cluster;
  }

  private constructor(dataDir: string, members: readonly InitialMember[]) {
    this.#dataDir = dataDir;
    this.#members = members;
  }

  get names(): readonly string[] {
    return [...this.#running.keys()].sort();
  }

  store(name: string): StoreClient {
    const member = this.#running.get(name);
    if (member === undefined) throw new Error(`${name} is not running`);
    return member.store;
  }

  async startMember(name: string): Promise<StoreClient> {
    const url = new URL(this.#members.find((member) => member.name === name)?.peerUrls[0] ?? "");
    const { port1, port2 } = new MessageChannel();
    const order: StartOrder = {
      options: {
        name,
        dataDir: `${this.#dataDir}/${name}`,
        clusterToken: "test",
        initialMembers: this.#members,
        listenPeer: { host: "127.0.0.1", port: Number(url.port) },
        // A single member cannot lose an election, so it need not wait long for one.
        ...(this.#members.length === 1 && { timing: { tickMs: 10 } }),
      },
      port: port1,
      logLevel: process.env["STORE_LOG"] ?? "silent",
    };
    const worker = idleWorkers.pop() ?? new Worker(new URL("store-worker.ts", import.meta.url));
    worker.postMessage(order, [port1]);
    await once(worker, "message");
    const store = connectStore(port2);
    this.#running.set(name, { worker, store });
    return store;
  }

  /** Waits for a member that reports itself as leader. */
  async leader(): Promise<string> {
    for (;;) {
      for (const name of this.names) {
        const status = await this.status(name);
        if (status?.role === "leader") return name;
      }
      await nextPoll();
    }
  }

  /** Undefined if the member is shutting down. */
  async status(name: string): Promise<StoreStatus | undefined> {
    return this.#running
      .get(name)
      ?.store.status()
      .catch(() => undefined);
  }

  async kill(name: string): Promise<void> {
    const { worker, store } = this.#take(name);
    await worker.terminate();
    await store.close();
  }

  async stop(name: string): Promise<void> {
    const { worker, store } = this.#take(name);
    worker.postMessage("close");
    await once(worker, "message");
    await store.close();
    idleWorkers.push(worker);
  }

  async close(): Promise<void> {
    await Promise.all(this.names.map((name) => this.stop(name)));
  }

  #take(name: string): RunningMember {
    const member = this.#running.get(name);
    if (member === undefined) throw new Error(`${name} is not running`);
    this.#running.delete(name);
    return member;
  }
}
