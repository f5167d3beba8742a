// Three servers as child processes. They are only ever killed: acknowledged writes are in their write-ahead logs.
import { type ChildProcess, fork } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { FaultableWrite, ServerOptions, WriteFault } from "@triarch/kube-apiserver";
import { loopback, type PortBlock } from "../port-block.ts";
import type { ServerSource } from "../server-source.ts";
import type { ServerOrder, ServerReport } from "./protocol.ts";

const program = new URL(
  import.meta.url.endsWith(".ts") ? "./server-process.ts" : "./server-process.js",
  import.meta.url,
);
/** For an election, and for the start of a server. */
const waitTimeoutMs = 90_000;

export interface ServerGroupOptions {
  readonly source: ServerSource;
  readonly overrides: Partial<ServerOptions>;
  readonly dataDir: string;
  readonly ports: PortBlock;
  readonly faultOf: (write: FaultableWrite) => WriteFault | undefined;
  readonly onFailure: (error: Error) => void;
}

interface Server {
  readonly name: string;
  readonly id: bigint;
  readonly apiPort: number;
  readonly peerPort: number;
  role: "down" | "follower" | "leader";
  child: ChildProcess | undefined;
}

export class ServerGroup implements AsyncDisposable {
  readonly #options: ServerGroupOptions;
  readonly #servers: readonly Server[];
  readonly #urlsFile: string;
  /** Each connection that waits for a leader listens, and the front bounds those. */
  readonly #roles = new EventEmitter().setMaxListeners(0);
  readonly #ended = new AbortController();

  constructor(options: ServerGroupOptions) {
    this.#options = options;
    this.#urlsFile = join(options.dataDir, "peers.json");
    this.#servers = options.ports.api.map((apiPort, i) => ({
      name: `m${i + 1}`,
      id: BigInt(i + 1),
      apiPort,
      peerPort: options.ports.peers[i] ?? 0,
      role: "down",
      child: undefined,
    }));
  }

  async start(signal: AbortSignal): Promise<void> {
    await mkdir(this.#options.dataDir, { recursive: true });
    // The store remembers the peer URLs of the previous start, which had other ports.
    const urls = this.#servers.map((server) => [server.id.toString(16), peerUrlOf(server)]);
    await writeFile(this.#urlsFile, JSON.stringify(Object.fromEntries(urls)));
    for (const server of this.#servers) this.#spawn(server);
    await this.#until("three servers", () => this.#leaderOfAll(), signal);
  }

  /** The test's connections go to the leader, so that each failover breaks them. */
  async leaderPort(): Promise<number> {
    return (await this.#until("a leader", () => this.#leader())).apiPort;
  }

  /** Kills the leader once all three run, and restarts it once another leads. */
  async failOver(beforeKill: (name: string) => void): Promise<void> {
    const leader = await this.#until("three servers", () => this.#leaderOfAll());
    beforeKill(leader.name);
    await this.#kill(leader);
    await this.leaderPort();
    this.#spawn(leader);
  }

  expireWatches(): void {
    for (const { child } of this.#servers) send(child, { kind: "expireWatches" });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ended.abort();
    await Promise.all(this.#servers.map((server) => this.#kill(server)));
  }

  #leader(): Server | undefined {
    return this.#servers.find(({ role }) => role === "leader");
  }

  #leaderOfAll(): Server | undefined {
    return this.#servers.some(({ role }) => role === "down") ? undefined : this.#leader();
  }

  async #until(what: string, find: () => Server | undefined, ...signals: AbortSignal[]): Promise<Server> {
    const timeout = AbortSignal.timeout(waitTimeoutMs);
    const signal = AbortSignal.any([...signals, this.#ended.signal, timeout]);
    while (!signal.aborted) {
      const server = find();
      if (server !== undefined) return server;
      await once(this.#roles, "change", { signal }).catch(() => undefined); // the loop checks the signal
    }
    throw timeout.aborted ? new Error(`waited ${waitTimeoutMs / 1000} s for ${what}`) : (signal.reason as Error);
  }

  #spawn(server: Server): void {
    this.#ended.signal.throwIfAborted();
    const child = fork(program, { serialization: "advanced", stdio: ["ignore", "inherit", "inherit", "ipc"] });
    server.child = child;
    const onReport = (report: ServerReport): void => {
      if (server.child === child) this.#receive(server, report);
    };
    child.on("message", onReport).on("error", ({ message }) => onReport({ kind: "failed", message }));
    child.once("exit", (code, signal) => onReport({ kind: "failed", message: `it exited with ${signal ?? code}` }));
    send(child, { kind: "start", source: this.#options.source, overrides: this.#overridesOf(server) });
  }

  #receive(server: Server, report: ServerReport): void {
    switch (report.kind) {
      case "role":
        server.role = report.isLeader ? "leader" : "follower";
        return void this.#roles.emit("change");
      case "write":
        return send(server.child, { kind: "fault", id: report.id, fault: this.#options.faultOf(report.write) });
      case "failed": {
        const error = new Error(`server ${server.name}: ${report.message}`);
        this.#ended.abort(error);
        return this.#options.onFailure(error);
      }
    }
  }

  async #kill(server: Server): Promise<void> {
    const { child } = server;
    server.child = undefined;
    server.role = "down";
    if (child?.kill("SIGKILL") === true) await once(child, "exit");
  }

  #overridesOf({ name, apiPort, peerPort }: Server): Partial<ServerOptions> {
    return {
      ...this.#options.overrides,
      name,
      dataDir: join(this.#options.dataDir, name),
      initialCluster: this.#servers.map((member) => ({
        name: member.name,
        id: member.id,
        peerUrl: peerUrlOf(member),
        clientUrl: undefined,
      })),
      peer: { listen: { host: loopback, port: peerPort }, urlsFile: this.#urlsFile, tls: undefined },
      listen: [{ host: loopback, port: apiPort }],
      logLevels: "error",
    };
  }
}

function peerUrlOf({ peerPort }: Server): string {
  return `http://${loopback}:${peerPort}`;
}

/** An error means that the process has exited, which is reported by itself. */
function send(child: ChildProcess | undefined, order: ServerOrder): void {
  child?.send(order, () => undefined);
}
