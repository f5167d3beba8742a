// The API benchmark's fixture: three masters with their controller managers and schedulers, and one load process.
import { setTimeout as delay } from "node:timers/promises";
import { Agent, request, type Dispatcher } from "undici";
import { startMasters, type MasterCluster } from "../masters.ts";
import { cpuMs, residentBytes, threadCpuMs } from "../processes.ts";
import { LoadProcess } from "./load-client.ts";

const settleTimeoutMs = 120_000;
/** Deleting a large collection takes a while. */
const responseTimeoutMs = 120_000;

/** Milliseconds of CPU so far. */
export interface CpuUse {
  /** CPU time of the masters' API threads. `store` covers their store threads, and `rest` all other threads. */
  readonly api: number;
  readonly store: number;
  readonly rest: number;
  /** Controller managers, schedulers and the balancer. */
  readonly components: number;
}

export class ApiFixture {
  readonly cluster: MasterCluster;
  readonly load: LoadProcess;
  readonly #agent: Agent;
  #made = 0;
  #closing: Promise<void> | undefined;

  private constructor(cluster: MasterCluster) {
    this.cluster = cluster;
    this.load = new LoadProcess({ urls: cluster.apiUrls, tls: cluster.adminTls });
    this.#agent = new Agent({ connect: { ...cluster.adminTls }, headersTimeout: responseTimeoutMs });
    for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, this.#interrupt);
  }

  static async start(basePort: number, checkout?: string): Promise<ApiFixture> {
    return new ApiFixture(await startMasters(basePort, [], checkout));
  }

  /** Reserves `count` unused object numbers. @returns the first of them */
  claimNumbers(count: number): number {
    this.#made += count;
    return this.#made - count;
  }

  /** @returns the parsed response body */
  async send(method: "GET" | "POST" | "PUT" | "DELETE", path: string, body?: string): Promise<unknown> {
    const { status, text } = await this.#exchange(method, path, body);
    if (status >= 300) throw new Error(`${method} ${path}: ${status} ${text.slice(0, 300)}`);
    return JSON.parse(text);
  }

  async #exchange(
    method: Dispatcher.HttpMethod,
    path: string,
    body?: string,
    master = 0,
  ): Promise<{ status: number; text: string }> {
    const headers = body === undefined ? {} : { "content-type": "application/json" };
    const url = `${this.cluster.apiUrls[master] ?? ""}${path}`;
    const response = await request(url, { dispatcher: this.#agent, method, headers, body: body ?? null });
    return { status: response.statusCode, text: await response.body.text() };
  }

  async isReady(master: number): Promise<boolean> {
    return (await this.#exchange("GET", "/readyz", undefined, master).catch(() => undefined))?.status === 200;
  }

  /** Polls `path` until it responds with `status`. @returns the parsed response body */
  async until(path: string, status: number, master = 0): Promise<unknown> {
    const giveUpMs = performance.now() + settleTimeoutMs;
    for (;;) {
      const response = await this.#exchange("GET", path, undefined, master);
      if (response.status === status) return JSON.parse(response.text);
      if (performance.now() > giveUpMs)
        throw new Error(`${path} did not respond with ${status}: ${response.text.slice(0, 300)}`);
      await delay(20);
    }
  }

  /** Resolves once pods can be created in the namespace. */
  async makeNamespace(name: string): Promise<void> {
    await this.send("POST", "/api/v1/namespaces", JSON.stringify({ metadata: { name } }));
    await this.until(`/api/v1/namespaces/${name}/serviceaccounts/default`, 200);
  }

  /** Resolves once the namespace and its objects are deleted. */
  async removeNamespace(name: string): Promise<void> {
    await this.send("DELETE", `/api/v1/namespaces/${name}`);
    await this.until(`/api/v1/namespaces/${name}`, 404);
  }

  /**
   * Stops the schedulers and controller managers. Afterwards nothing creates service accounts or finalizes namespaces.
   */
  async leaveMastersAlone(): Promise<void> {
    for (const name of (await this.cluster.processes()).keys()) {
      if (/^(scheduler|controller-manager)-/.test(name)) await this.cluster.order("stop", name);
    }
  }

  async masterPids(): Promise<number[]> {
    return [...(await this.cluster.processes())].filter(([name]) => isMaster(name)).map(([, pid]) => pid);
  }

  async cpuUse(): Promise<CpuUse> {
    const use = { api: 0, store: 0, rest: 0, components: 0 };
    for (const [name, pid] of await this.cluster.processes()) {
      if (!isMaster(name)) use.components += await cpuMs(pid);
      else for (const [thread, ms] of await threadCpuMs(pid)) use[partOf(thread)] += ms;
    }
    return use;
  }

  /** The resident memory of all masters together. */
  async mastersBytes(): Promise<number> {
    const sizes = await Promise.all((await this.masterPids()).map(residentBytes));
    return sizes.reduce((sum, size) => sum + size, 0);
  }

  close(): Promise<void> {
    for (const signal of ["SIGINT", "SIGTERM"] as const) process.off(signal, this.#interrupt);
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    await this.load.close();
    await this.#agent.destroy();
    await this.cluster.close();
  }

  /** Stops the cluster on a signal. Its processes would otherwise outlive the benchmark. */
  readonly #interrupt = (): void => {
    void this.close().finally(() => process.exit(130));
  };
}

const isMaster = (name: string): boolean => /^m\d+$/.test(name);

function partOf(thread: string): "api" | "store" | "rest" {
  if (thread === "node-MainThread") return "api";
  return thread === "store" ? "store" : "rest";
}
