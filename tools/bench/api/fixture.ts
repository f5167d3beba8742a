// Three servers with their controller managers and schedulers, for the benchmarks of the API.
import { setTimeout as delay } from "node:timers/promises";
import { Agent, request, type Dispatcher } from "undici";
import { startServers, type ServerCluster } from "../servers.ts";

const settleTimeoutMs = 120_000;
/** Deleting a large collection takes a while. */
const responseTimeoutMs = 120_000;

export class ApiFixture {
  readonly cluster: ServerCluster;
  readonly #agent: Agent;
  #made = 0;
  #closing: Promise<void> | undefined;

  private constructor(cluster: ServerCluster) {
    this.cluster = cluster;
    this.#agent = new Agent({ connect: { ...cluster.adminTls }, headersTimeout: responseTimeoutMs });
    for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, this.#interrupt);
  }

  static async start(basePort: number, checkout?: string): Promise<ApiFixture> {
    return new ApiFixture(await startServers(basePort, [], checkout));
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
    server = 0,
  ): Promise<{ status: number; text: string }> {
    const headers = body === undefined ? {} : { "content-type": "application/json" };
    const url = `${this.cluster.apiUrls[server] ?? ""}${path}`;
    const response = await request(url, { dispatcher: this.#agent, method, headers, body: body ?? null });
    return { status: response.statusCode, text: await response.body.text() };
  }

  async isReady(server: number): Promise<boolean> {
    return (await this.#exchange("GET", "/readyz", undefined, server).catch(() => undefined))?.status === 200;
  }

  /** Polls `path` until it responds with `status`. @returns the parsed response body */
  async until(path: string, status: number, server = 0): Promise<unknown> {
    const giveUpMs = performance.now() + settleTimeoutMs;
    for (;;) {
      const response = await this.#exchange("GET", path, undefined, server);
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

  /**
   * Stops the schedulers and controller managers. Afterwards nothing creates service accounts or finalizes namespaces.
   */
  async leaveServersAlone(): Promise<void> {
    for (const name of (await this.cluster.processes()).keys()) {
      if (/^(scheduler|controller-manager)-/.test(name)) await this.cluster.order("stop", name);
    }
  }

  async serverPids(): Promise<number[]> {
    return [...(await this.cluster.processes())].filter(([name]) => isServer(name)).map(([, pid]) => pid);
  }

  close(): Promise<void> {
    for (const signal of ["SIGINT", "SIGTERM"] as const) process.off(signal, this.#interrupt);
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    await this.#agent.destroy();
    await this.cluster.close();
  }

  /** Stops the cluster on a signal. Its processes would otherwise outlive the benchmark. */
  readonly #interrupt = (): void => {
    void this.close().finally(() => process.exit(130));
  };
}

const isServer = (name: string): boolean => /^m\d+$/.test(name);
