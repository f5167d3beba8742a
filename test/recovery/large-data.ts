// Fills a cluster with Secrets and ConfigMaps of incompressible, reproducible content, and reads memory figures.
import { createCipheriv, createHash } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { Pool } from "undici";
import { parse } from "yaml";
import { utf8 } from "@triarch/base";
import { planSnapshot, type Row } from "@triarch/bbolt";
import { KeyValue } from "@triarch/etcd-proto";
import { encodeRevisionKey } from "@triarch/mvcc";
import type { TestCluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";

export const largeKinds = ["configmaps", "secrets"] as const;
export const largePath = (kind: string): string => `/api/v1/namespaces/large/${kind}`;
const writers = 8;

/** Most objects are small, and most bytes are in a few large ones. */
const mixedSizes: readonly number[] = [700, 64, 64, 64, 64, ...Array<number>(12).fill(8)].map(
  (sizeKiB) => sizeKiB * 1024,
);

/** The objects `o0`, `o1` and so on. Even ones are ConfigMaps, and odd ones are Secrets. */
export class LargeData {
  readonly count: number;
  readonly #sizes: readonly number[];

  /** @param sizes of the values, used in turn */
  constructor(totalBytes: number, sizes = mixedSizes) {
    this.#sizes = sizes;
    const meanBytes = sizes.reduce((sum, size) => sum + size, 0) / sizes.length + overheadBytes;
    this.count = 2 * Math.ceil(totalBytes / meanBytes / 2);
  }

  kindOf(index: number): string {
    return index % 2 === 0 ? "configmaps" : "secrets";
  }

  valueOf(index: number): string {
    const key = Buffer.alloc(16);
    key.writeUInt32BE(index);
    const sizeBytes = this.#sizes[index % this.#sizes.length] ?? 0;
    const zeros = Buffer.alloc((sizeBytes / 4) * 3);
    return createCipheriv("aes-128-ctr", key, Buffer.alloc(16)).update(zeros).toString("base64");
  }

  /** Writes the first `count` objects as a snapshot, which is several times faster than creating them. */
  async writeSnapshot(file: string, count: number): Promise<void> {
    const empty = ["meta", "members", "members_removed"].map((name) => ({ name, rows: () => [] }));
    const plan = await planSnapshot([{ name: "key", rows: () => this.#rows(count) }, ...empty]);
    await writeFile(file, plan.chunks(createHash("sha256")));
  }

  *#rows(count: number): Generator<Row> {
    for (let index = 0; index < count; index++) {
      const [resource, name, revision] = [this.kindOf(index), `o${index}`, index + 2];
      const kind = resource === "secrets" ? "Secret" : "ConfigMap";
      const uid = `00000000-0000-4000-8000-${String(index).padStart(12, "0")}`;
      const metadata = JSON.stringify({ name, namespace: "large", uid, labels: { large: "yes" } });
      const json = `{"kind":"${kind}","apiVersion":"v1","metadata":${metadata},"data":{"v":"${this.valueOf(index)}"}}`;
      const row = { key: utf8(`/registry/${resource}/large/${name}`), value: Buffer.from(json), version: 1 };
      const value = KeyValue.encode({ ...row, createRevision: revision, modRevision: revision });
      yield [encodeRevisionKey(revision, 0), value];
    }
  }

  /** Creates the objects from the index `first` on. */
  async write(api: ServerApi, first = 0): Promise<void> {
    await api.create("/api/v1/namespaces", { metadata: { name: "large" } });
    let next = first;
    const write = async (): Promise<void> => {
      for (let index = next++; index < this.count; index = next++) {
        const object = { metadata: { name: `o${index}`, labels: { large: "yes" } }, data: { v: this.valueOf(index) } };
        await api.create(largePath(this.kindOf(index)), object);
      }
    };
    await Promise.all(Array.from({ length: writers }, write));
  }
}

/** What a stored row has beside the value: its keys, and the object's metadata. */
const overheadBytes = 500;

/** Connections to one server, as the cluster's administrator. */
export class ServerApi implements AsyncDisposable {
  readonly #pool: Pool;

  private constructor(pool: Pool) {
    this.#pool = pool;
  }

  static async connect(cluster: TestCluster, url: string): Promise<ServerApi> {
    const config = parse(await cluster.readText("kubeconfig")) as {
      clusters: { cluster: Record<string, string> }[];
      users: { user: Record<string, string> }[];
    };
    const fields = { ...config.clusters[0]?.cluster, ...config.users[0]?.user };
    const [ca, cert, key] = ["certificate-authority", "client-certificate", "client-key"].map((name) =>
      Buffer.from(fields[`${name}-data`] ?? "", "base64"),
    );
    return new ServerApi(new Pool(url, { connect: { ca, cert, key }, connections: writers }));
  }

  /** @throws Error unless the response is 200 */
  async get<T>(path: string): Promise<T> {
    const { statusCode, body } = await this.#pool.request({ method: "GET", path });
    if (statusCode !== 200) throw new Error(`GET ${path}: ${await body.text()}`);
    return (await body.json()) as T;
  }

  /** Retries until the object exists. */
  async create(path: string, object: object): Promise<void> {
    const request = { method: "POST", path, headers: { "content-type": "application/json" } } as const;
    const json = JSON.stringify(object);
    await until(`POST ${path}`, 60_000, async () => {
      const { statusCode, body } = await this.#pool.request({ ...request, body: json });
      if (statusCode !== 201 && statusCode !== 409) throw new Error(await body.text());
      await body.dump({ limit: 2 * json.length + 4096 });
      return true;
    });
  }

  /** Resolves when the watch caches of both kinds have loaded, which a watch needs. */
  async warm(): Promise<void> {
    for (const kind of largeKinds) {
      const path = `${largePath(kind)}?watch=1&fieldSelector=metadata.name=o${largeKinds.indexOf(kind)}`;
      const { body } = await this.#pool.request({ method: "GET", path });
      for await (const chunk of body) {
        if (!String(chunk).startsWith('{"type":"ADDED"')) throw new Error(`watch of ${kind}: ${String(chunk)}`);
        break;
      }
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#pool.destroy();
  }
}

export interface ResidentMemory {
  readonly nowBytes: number;
  readonly peakBytes: number;
  /** The part of `nowBytes` that is mapped files. */
  readonly fileBytes: number;
}

/** Resident memory by process name. */
export async function residentMemory(cluster: TestCluster): Promise<ReadonlyMap<string, ResidentMemory>> {
  const memory = new Map<string, ResidentMemory>();
  for (const { name, pid } of (await cluster.status()).processes) {
    if (pid === undefined) continue;
    const status = await readFile(`/proc/${pid}/status`, "utf8");
    const field = (key: string): number => Number(new RegExp(`${key}:\\s+(\\d+)`).exec(status)?.[1]) * 1024;
    memory.set(name, { nowBytes: field("VmRSS"), peakBytes: field("VmHWM"), fileBytes: field("RssFile") });
  }
  return memory;
}
