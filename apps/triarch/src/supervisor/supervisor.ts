// Keeps the processes of one data directory running. It records their pids and start times in a file, so that other
// commands find the processes of a supervisor that was killed.
import { renameSync, rmSync, writeFileSync } from "node:fs";
import type { Server } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { ensurePrivateDirectory } from "@triarch/pki";
import type { ClusterPaths } from "../cluster/cluster-spec.ts";
import type { Topology } from "../cluster/topology.ts";
import { messageOf } from "../errors.ts";
import { HttpFailure } from "../http-json.ts";
import { setting } from "../settings/settings.ts";
import { isApiReady, releaseLease } from "./api-calls.ts";
import { SupervisedProcess } from "./child-process.ts";
import { serveControlSocket } from "./control-socket.ts";
import { rotateLog } from "./log-rotation.ts";
import { stopOrder, supervisorFiles, type ProcessSpec, type SupervisorState } from "./process-spec.ts";
import { processStartTime } from "./running-process.ts";

/** The other components start when the API is ready, or after this time. */
const mastersFirstMs = 15_000;
const logCheckIntervalMs = 5_000;
const refreshIntervalMaxMs = 3_000;

export interface SupervisorOptions {
  readonly topology: Topology;
  readonly certificateLifetimeMs: number;
  readonly say: (line: string) => void;
  /** Updates certificates, kubeconfigs and endpoints. Calls never overlap. @returns the current topology */
  readonly refresh: (options: { readonly rotate: boolean }) => Promise<Topology>;
}

export class Supervisor {
  readonly processes = new Map<string, SupervisedProcess>();
  readonly paths: ClusterPaths;
  readonly #options: SupervisorOptions;
  readonly #stopping = new AbortController();
  readonly #stopped = Promise.withResolvers<void>();
  #topology: Topology;
  #socket: Server | undefined;
  #refreshing: Promise<unknown> = Promise.resolve();

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.#topology = options.topology;
    this.paths = options.topology.paths;
  }

  get topology(): Topology {
    return this.#topology;
  }

  /** Aborts when the shutdown begins. */
  get signal(): AbortSignal {
    return this.#stopping.signal;
  }

  /** Resolves when every process has exited. */
  get stopped(): Promise<void> {
    return this.#stopped.promise;
  }

  /** Opens the control socket and starts the masters; the other processes follow in the background. */
  async start(specs: readonly ProcessSpec[]): Promise<void> {
    await Promise.all([this.paths.run, this.paths.logs].map((folder) => ensurePrivateDirectory(folder)));
    const children = specs.map((spec) => this.add(spec));
    this.#socket = await serveControlSocket(this);
    const masters = children.filter((child) => child.spec.group === "master");
    for (const master of masters) master.start();
    void this.#startAfterApi(children, masters.length > 0 ? mastersFirstMs : 0);
    const refreshIntervalMs = Math.min(refreshIntervalMaxMs, this.#options.certificateLifetimeMs / 20);
    void this.#repeat("refresh certificates and endpoints", refreshIntervalMs, () => this.refresh());
    void this.#repeat("rotate logs", logCheckIntervalMs, () => this.#rotateLogs());
  }

  /** Registers a process without starting it. */
  add(spec: ProcessSpec): SupervisedProcess {
    if (this.processes.has(spec.name)) throw new HttpFailure(409, `process ${spec.name} already exists`);
    const { say } = this.#options;
    const child = new SupervisedProcess(spec, this.paths, {
      say,
      changed: () => this.#writeState(),
      candidateExited: (lease) => {
        if (this.signal.aborted) return;
        releaseLease(this.#topology, lease, this.signal).then(
          (released) => released && say(`released Lease ${lease.name}, which ${spec.name} held`),
          (error: unknown) => say(`cannot release Lease ${lease.name}; it will expire: ${messageOf(error)}`),
        );
      },
    });
    this.processes.set(spec.name, child);
    return child;
  }

  /** Resolves when a refresh that began after this call has finished. */
  refresh(rotate = false): Promise<void> {
    const next = this.#refreshing.then(async () => {
      if (!this.signal.aborted) this.#topology = await this.#options.refresh({ rotate });
    });
    this.#refreshing = next.catch(() => undefined);
    return next;
  }

  /** Stops workers, then control components, then masters. */
  async stop(reason: string): Promise<void> {
    if (this.signal.aborted) return this.stopped;
    this.#stopping.abort();
    this.#options.say(`stopping: ${reason}`);
    for (const group of stopOrder) {
      const children = [...this.processes.values()].filter((child) => child.spec.group === group);
      await Promise.all(children.map((child) => child.stop()));
    }
    await this.#refreshing;
    this.#socket?.close().closeAllConnections();
    rmSync(supervisorFiles(this.paths).state, { force: true });
    this.#stopped.resolve();
  }

  async #startAfterApi(children: readonly SupervisedProcess[], waitMs: number): Promise<void> {
    const deadlineMs = performance.now() + waitMs;
    while (performance.now() < deadlineMs && !this.signal.aborted && !(await isApiReady(this.#topology)))
      await delay(100);
    if (!this.signal.aborted) for (const child of children) if (child.isPending) child.start();
  }

  /** Runs `task` until shutdown. A failure that repeats is logged once. */
  async #repeat(action: string, intervalMs: number, task: () => Promise<void>): Promise<void> {
    let lastFailure: string | undefined;
    while (await delay(intervalMs, true, { signal: this.signal }).catch(() => false)) {
      const failure = await task().then(() => undefined, messageOf);
      if (failure !== undefined && failure !== lastFailure && !this.signal.aborted)
        this.#options.say(`cannot ${action}; retrying: ${failure}`);
      lastFailure = failure;
    }
  }

  async #rotateLogs(): Promise<void> {
    const sizeBytesMax = Number(setting(this.#topology.settings, "log-max-size")) * 1024 * 1024;
    for (const name of ["supervisor", ...this.processes.keys()]) await rotateLog(this.paths.log(name), sizeBytesMax);
  }

  #writeState(): void {
    const running = (name: string, pid: number) => ({ name, pid, startTime: processStartTime(pid) ?? "" });
    const processes = [...this.processes.values()].flatMap(({ status: { name, pid } }) =>
      pid === undefined ? [] : [running(name, pid)],
    );
    const state: SupervisorState = { supervisor: running("supervisor", process.pid), processes };
    const file = supervisorFiles(this.paths).state;
    try {
      writeFileSync(`${file}.new`, JSON.stringify(state), { mode: 0o600 });
      renameSync(`${file}.new`, file);
    } catch (error) {
      // The supervisor must survive a full disk: it restarts the master when space returns.
      this.#options.say(`cannot write ${file}: ${messageOf(error)}`);
    }
  }
}
