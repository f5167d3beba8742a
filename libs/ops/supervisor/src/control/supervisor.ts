// Keeps the processes of one data directory running. It records their pids and start times in a file, so that other
// commands find the processes of a supervisor that was killed.
import type { Server } from "node:http";
import { assert } from "@triarch/base";
import { ensurePrivateDirectory } from "@triarch/pki";
import { messageOf } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { type Logger } from "@triarch/telemetry";
import type { LastingProcess } from "../lasting/lasting-process.ts";
import { SupervisedProcess, type ManagedProcess } from "../processes/child-process.ts";
import { rotateLog } from "../processes/log-rotation.ts";
import {
  stopOrder,
  supervisorFiles,
  type LeaseCandidate,
  type ProcessSpec,
  type SupervisorPaths,
  type SupervisorState,
} from "../processes/process-spec.ts";
import { runningProcess } from "../processes/running-process.ts";
import { serveControlSocket } from "./control-socket.ts";

const logCheckIntervalMs = 5_000;

export interface SupervisorOptions {
  readonly logger: Logger;
  readonly paths: SupervisorPaths;
  readonly logSizeBytesMax: () => number;
  /** Why a process must not start or restart now. */
  readonly obstacle?: (spec: ProcessSpec) => string | undefined;
  /** A run of a leader election candidate has exited, and not because of the shutdown. */
  readonly candidateExited?: (spec: ProcessSpec, lease: LeaseCandidate) => void;
  /** Wraps the graceful stop of a server, for work that must come before it. */
  readonly aroundServerStop?: ((stop: () => Promise<void>) => Promise<void>) | undefined;
  /** Runs the process of its name. At the shutdown, `end` stops it or leaves it running. */
  readonly lasting?: { readonly process: LastingProcess; readonly end: () => Promise<void> } | undefined;
  /** Further requests of the control socket, by the first segment of their path. */
  readonly requests?: Readonly<Record<string, (body: unknown) => Promise<unknown>>>;
  /** Further gauges for /metrics. */
  readonly gauges?: readonly SupervisorGauge[];
}

export interface SupervisorGauge {
  readonly name: string;
  readonly help: string;
  readonly label: string;
  /** The value for each value of the label. */
  readonly read: () => Promise<readonly (readonly [string, number])[]>;
}

export class Supervisor {
  readonly #platform: Platform;
  readonly processes = new Map<string, ManagedProcess>();
  readonly options: SupervisorOptions;
  readonly #logger: Logger;
  readonly #stopping = new AbortController();
  readonly #stopped = Promise.withResolvers<void>();
  #socket: Server | undefined;

  constructor(options: SupervisorOptions, { platform }: WithPlatform) {
    this.#platform = platform;
    this.options = options;
    this.#logger = options.logger;
    options.lasting?.process.onChange(() => this.#writeState());
  }

  /** Aborts when the shutdown begins. */
  get signal(): AbortSignal {
    return this.#stopping.signal;
  }

  /** Resolves when every process has exited. */
  get stopped(): Promise<void> {
    return this.#stopped.promise;
  }

  /** It runs a process besides the lasting one. */
  get hasChildren(): boolean {
    return this.processes.keys().some((name) => !this.isLasting(name));
  }

  isLasting(name: string): boolean {
    return name === this.options.lasting?.process.name;
  }

  /** Opens the control socket. */
  async open(): Promise<void> {
    const { paths } = this.options;
    await Promise.all(
      [paths.run, paths.logs].map((folder) => ensurePrivateDirectory(folder, { platform: this.#platform })),
    );
    this.#socket = await serveControlSocket(this.#platform, this);
    this.#writeState();
    void this.#rotateLogs();
  }

  /** Starts a process and keeps it running; adding the lasting one again replaces it. It does nothing during the shutdown. */
  add(spec: ProcessSpec): void {
    if (this.signal.aborted) return;
    const lasting = this.options.lasting?.process;
    if (spec.name === lasting?.name) {
      this.processes.set(spec.name, lasting);
      return void lasting.run(spec);
    }
    assert(!this.processes.has(spec.name), `process ${spec.name} is added once`);
    const { paths, obstacle, candidateExited, aroundServerStop } = this.options;
    const child = new SupervisedProcess(
      spec,
      paths,
      {
        logger: this.#logger,
        changed: () => this.#writeState(),
        obstacle: () => obstacle?.(spec),
        aroundStop: (stop) => (spec.group === "apiserver" ? aroundServerStop?.(stop) : undefined),
        candidateExited: (lease) => {
          if (!this.signal.aborted) candidateExited?.(spec, lease);
        },
      },
      { platform: this.#platform },
    );
    this.processes.set(spec.name, child);
    child.start();
  }

  /** Stops a process and forgets it. */
  async remove(name: string): Promise<void> {
    await this.processes.get(name)?.stop();
    this.processes.delete(name);
  }

  /** Stops workers, then control components, then servers. */
  async stop(reason: string): Promise<void> {
    if (this.signal.aborted) return this.stopped;
    this.#stopping.abort();
    this.#logger.info({ reason }, `stopping: ${reason}`);
    const { lasting } = this.options;
    for (const group of stopOrder) {
      const children = [...this.processes.values()].filter((child) => child.spec.group === group);
      await Promise.all(children.map((child) => (child === lasting?.process ? lasting.end() : child.stop())));
    }
    this.#socket?.close().closeAllConnections();
    this.#platform.files.rmSync(supervisorFiles(this.#platform, this.options.paths).state, { force: true });
    this.#stopped.resolve();
  }

  /** Runs until the shutdown. A failure that repeats is logged once. */
  async #rotateLogs(): Promise<void> {
    const { paths, logSizeBytesMax } = this.options;
    let lastFailure: string | undefined;
    while (
      await this.#platform.timers
        .sleep(logCheckIntervalMs, { signal: this.signal })
        .then(() => true)
        .catch(() => false)
    ) {
      const rotating = ["supervisor", ...this.processes.keys()].map((name) =>
        rotateLog(paths.log(name), logSizeBytesMax(), { platform: this.#platform }),
      );
      const failure = await Promise.all(rotating).then(() => undefined, messageOf);
      if (failure !== undefined && failure !== lastFailure)
        this.#logger.warn({ error: failure }, `cannot rotate logs; retrying: ${failure}`);
      lastFailure = failure;
    }
  }

  #writeState(): void {
    if (this.#socket?.listening !== true) return;
    const running = (name: string, pid: number) => runningProcess(this.#platform, name, pid);
    const processes = [...this.processes.values()].flatMap(({ status: { name, pid } }) =>
      pid === undefined ? [] : [running(name, pid)],
    );
    const state: SupervisorState = {
      supervisor: running("supervisor", this.#platform.process.pid),
      processes,
      lasting: this.options.lasting?.process.name,
    };
    const file = supervisorFiles(this.#platform, this.options.paths).state;
    try {
      this.#platform.files.writeFileSync(`${file}.new`, JSON.stringify(state), { mode: 0o600 });
      this.#platform.files.renameSync(`${file}.new`, file);
    } catch (error) {
      // The supervisor must survive a full disk: it restarts the server when space returns.
      this.#logger.error({ file, error }, `cannot write ${file}: ${messageOf(error)}`);
    }
  }
}
