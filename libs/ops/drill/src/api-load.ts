// The API load of a drill, in its own namespace: creates with a watch on them, and reads and conditional updates of one
// object, whose history is checked for linearizability.
import { setTimeout as delay } from "node:timers/promises";
import type { ConfigMap } from "@triarch/apimachinery";
import { utf8Text, type Clock } from "@triarch/base";
import { resourcePath, resourceRefs, type KubeClient } from "@triarch/client";
import type { KeyInput, KeyOperation, KeyOutput } from "@triarch/linearizability";
import { failureOf, Traffic } from "./traffic.ts";

const { configMaps } = resourceRefs;
const labelSelector = "drill=write";
const revisionOf = (object: ConfigMap): number => Number(object.metadata?.resourceVersion);

/** A created object: the id of the request that made it, and its revision. */
export interface StoredWrite {
  readonly id: number;
  readonly revision: number;
}

const storedWrite = (object: ConfigMap): StoredWrite => ({
  id: Number(object.data?.["id"]),
  revision: revisionOf(object),
});

export class ApiLoad {
  readonly writes: Traffic;
  readonly reads: Traffic;
  readonly watched: StoredWrite[] = [];
  readonly history: KeyOperation[] = [];
  readonly #client: KubeClient;
  readonly #clock: Clock;
  readonly #key: { readonly namespace: string; readonly name: string };
  readonly #updates: Traffic;
  readonly #closing = new AbortController();
  readonly #watching: Promise<void>;

  /** @param watcher the client for the watch */
  static async start(client: KubeClient, clock: Clock, namespace: string, watcher = client): Promise<ApiLoad> {
    const register = { metadata: { namespace, name: "register" }, data: { value: "first", version: "1" } };
    return new ApiLoad(
      { client, watcher },
      clock,
      register.metadata,
      revisionOf(await client.create<ConfigMap>(configMaps, register)),
    );
  }

  private constructor(
    { client, watcher }: Record<"client" | "watcher", KubeClient>,
    clock: Clock,
    key: { namespace: string; name: string },
    revision: number,
  ) {
    this.#client = client;
    this.#clock = clock;
    this.#key = key;
    this.#record(0, { kind: "put", value: "first" }, { kind: "written", revision });
    // With generated names, a create that is applied twice leaves two objects.
    const metadata = { namespace: key.namespace, generateName: "write-", labels: { drill: "write" } };
    this.writes = new Traffic(clock, 20, (id) =>
      client.create<ConfigMap>(configMaps, { metadata, data: { id: String(id) } }),
    );
    this.reads = new Traffic(clock, 25, () => this.#read());
    this.#updates = new Traffic(clock, 200, (id) => this.#update(String(id)));
    this.#watching = this.#watch(watcher, String(revision));
  }

  /** Stops the requests. The watch stays open until `close`. */
  async stop(): Promise<void> {
    await Promise.all([this.writes.stop(), this.reads.stop(), this.#updates.stop()]);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all([this.stop(), this.#watching]);
  }

  /** What the cluster holds now. */
  async stored(): Promise<StoredWrite[]> {
    return (
      await this.#client.list<ConfigMap>(configMaps, { namespace: this.#key.namespace, labelSelector })
    ).items.map(storedWrite);
  }

  async #read(): Promise<ConfigMap> {
    const calledAt = this.#clock.monotonicMs();
    const object = await this.#client.get<ConfigMap>(configMaps, this.#key);
    const found = {
      value: object.data?.["value"] ?? "",
      version: Number(object.data?.["version"]),
      modRevision: revisionOf(object),
    };
    this.#record(calledAt, { kind: "get" }, { kind: "got", found });
    return object;
  }

  async #update(value: string): Promise<void> {
    const current = await this.#read();
    const body = { ...current, data: { value, version: String(Number(current.data?.["version"]) + 1) } };
    const input = { kind: "compareAndPut", expectedRevision: revisionOf(current), value } as const;
    const calledAt = this.#clock.monotonicMs();
    try {
      // `raw` does not retry after an unknown outcome, so a conflict proves that this update had no effect.
      const response = await this.#client.raw({ method: "PUT", path: resourcePath(configMaps, this.#key), body });
      if (response.statusCode === 409) return this.#record(calledAt, input, { kind: "conflict" });
      if (response.statusCode !== 200) return this.#record(calledAt, input, undefined);
      this.#record(calledAt, input, {
        kind: "written",
        revision: revisionOf(JSON.parse(utf8Text(response.body)) as ConfigMap),
      });
    } catch (error) {
      if (failureOf(error).outcome === "unknown") this.#record(calledAt, input, undefined);
    }
  }

  #record(calledAt: number, input: KeyInput, output: KeyOutput | undefined): void {
    this.history.push({
      key: this.#key.name,
      client: this.history.length,
      input,
      output,
      calledAt,
      returnedAt: this.#clock.monotonicMs(),
    });
  }

  /** Resumes after every interruption and never relists, so that a missed event stays missing. */
  async #watch(client: KubeClient, resourceVersion: string): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        for await (const event of client.watch<ConfigMap>(configMaps, {
          namespace: this.#key.namespace,
          labelSelector,
          resourceVersion,
          signal,
        })) {
          if (event.type === "ERROR") break;
          resourceVersion = event.object.metadata?.resourceVersion ?? resourceVersion;
          if (event.type === "ADDED") this.watched.push(storedWrite(event.object));
        }
      } catch {
        // Broken connections are expected during a fault.
      }
      await delay(50);
    }
  }
}
