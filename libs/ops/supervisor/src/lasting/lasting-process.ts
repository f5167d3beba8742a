// Supervises a process that may start before its supervisor and outlive it. It need not be a child, so its exit is polled.
import { assertDefined, backoffDelayMs, serialQueue } from "@triarch/base";
import { messageOf } from "@triarch/reporting";
import type { Platform, PlatformTimer } from "@triarch/platform";
import { livenessSocketVariable, type Logger } from "@triarch/telemetry";
import type { ManagedProcess } from "../processes/child-process.ts";
import { HangDetector } from "../processes/hang-detector.ts";
import { probeLiveness } from "../processes/liveness-probe.ts";
import { socketPath, type ProcessSpec, type ProcessStatus } from "../processes/process-spec.ts";
import { isRunning, signalProcess } from "../processes/running-process.ts";
import { LastingLauncher, type LastingOptions, type LastingRun } from "./lasting-launcher.ts";

const exitPollMs = 500;
/** systemd restarts the process of a unit without this delay. */
const backoff = { firstMs: 200, maxMs: 2_000 };
const stableMs = 20_000;

export class LastingProcess implements ManagedProcess {
  readonly name: string;
  readonly logFile: string;
  readonly socketPath: string;
  readonly #platform: Platform;
  readonly #logger: Logger;
  readonly #launcher: LastingLauncher;
  readonly #detector = new HangDetector();
  readonly #queue = serialQueue();
  #changed: (() => void) | undefined;
  #spec: ProcessSpec | undefined;
  #extraEnv: ProcessSpec["env"];
  #wanted: "running" | "held" | "stopped" = "stopped";
  #watched: { readonly run: LastingRun; readonly cancel: () => void } | undefined;
  #retry: PlatformTimer | undefined;
  #restarts = 0;
  #earlyExits = 0;
  #lastExit: string | undefined;

  /** No other supervisor of the data directory may be running. */
  constructor(platform: Platform, options: LastingOptions) {
    this.#platform = platform;
    this.#logger = options.logger;
    this.#launcher = new LastingLauncher(platform, options);
    this.name = options.name;
    this.logFile = options.paths.log(options.name);
    this.socketPath = socketPath(platform, options.paths, options.name);
  }

  get spec(): ProcessSpec {
    return assertDefined(this.#spec, "a lasting process is listed only after `run`");
  }

  get placement(): Pick<LastingLauncher, "unit" | "isAdoptable" | "isInherited"> {
    return this.#launcher;
  }

  get isHeld(): boolean {
    return this.#wanted !== "running";
  }

  get status(): ProcessStatus {
    const absent = this.#wanted === "running" ? "backoff" : this.#wanted;
    return {
      name: this.name,
      group: this.spec.group,
      pid: this.#watched?.run.pid,
      unit: this.#launcher.unit,
      state: this.#watched === undefined ? absent : "running",
      restarts: this.#restarts,
      earlyExits: this.#earlyExits,
      lastExit: this.#lastExit,
      logFile: this.logFile,
    };
  }

  onChange(listener: () => void): void {
    this.#changed = listener;
  }

  /** Adopts, replaces or starts the process, and keeps it running. Resolves after the first attempt. */
  run(spec: ProcessSpec): Promise<void> {
    this.#spec = spec;
    this.#wanted = "running";
    this.#earlyExits = 0;
    return this.#ensure();
  }

  start(): void {
    void this.run(this.spec);
  }

  restartWith(env: ProcessSpec["env"]): Promise<void> {
    this.#extraEnv = env;
    return this.run(this.spec);
  }

  hold(): void {
    this.#wanted = "held";
  }

  kill(): void {
    if (this.#watched !== undefined) signalProcess(this.#platform, this.#watched.run, "SIGKILL");
    if (this.isHeld) void this.#inTurn("kill", () => this.#launcher.kill());
  }

  /** It also stops a process that an earlier supervisor left. */
  async stop(): Promise<void> {
    this.#wanted = "stopped";
    await this.#inTurn("stop", () => this.#launcher.stop().finally(() => this.#unwatch()));
  }

  /** Ends the supervision, and lets the process run on. */
  async leave(): Promise<void> {
    this.#wanted = "stopped";
    await this.#inTurn("leave", async () => this.#unwatch());
  }

  #ensure(): Promise<void> {
    return this.#inTurn("start", async () => {
      if (this.isHeld) return;
      const env = { ...this.spec.env, ...this.#extraEnv, [livenessSocketVariable]: this.socketPath };
      // The end of a run that is being replaced is not a crash.
      this.#watched?.cancel();
      try {
        const run = await this.#launcher.ensure({ ...this.spec, env }).finally(() => this.#unwatch());
        if (run === undefined) this.#ensureLater();
        else this.#watch(run);
      } catch (error) {
        if (this.#lastExit !== messageOf(error))
          this.#logger.error({ process: this.name, error }, `cannot start ${this.name}; retrying: ${messageOf(error)}`);
        this.#lastExit = messageOf(error);
        this.#earlyExits += 1;
        this.#ensureLater();
      }
    });
  }

  #ensureLater(): void {
    const delayMs = backoffDelayMs(Math.max(0, this.#earlyExits - 1), backoff);
    this.#retry = this.#platform.timers.after(delayMs, () => void this.#ensure());
  }

  #watch(run: LastingRun): void {
    const platform = this.#platform;
    const sinceMs = platform.clock.monotonicMs();
    const watching = new DisposableStack();
    let hang: string | undefined;
    const ended = (how: string): void => {
      if (!watching.disposed) this.#ended(hang ?? how, platform.clock.monotonicMs() - sinceMs);
    };
    const onHang = (silentMs: number): void => {
      if (this.isHeld) return;
      hang = `killed after ${Math.round(silentMs / 1000)} s without a response to /livez`;
      this.kill();
    };
    watching.defer(
      probeLiveness(platform, { socketPath: this.socketPath, pid: run.pid, detector: this.#detector, onHang }),
    );
    if (run.exited !== undefined) void run.exited.then(ended);
    else watching.use(platform.timers.every(exitPollMs, () => isRunning(run, { platform }) || ended("status unknown")));
    this.#watched = { run, cancel: () => watching.dispose() };
  }

  #ended(how: string, ageMs: number): void {
    this.#unwatch();
    this.#lastExit = how;
    this.#changed?.();
    if (this.isHeld) return;
    this.#restarts += 1;
    this.#earlyExits = ageMs > stableMs ? 0 : this.#earlyExits + 1;
    this.#logger.error(
      { process: this.name, exit: how, logFile: this.logFile },
      `${this.name} exited (${how}); restarting; log: ${this.logFile}`,
    );
    this.#ensureLater();
  }

  #unwatch(): void {
    this.#retry?.cancel();
    this.#watched?.cancel();
    this.#watched = undefined;
  }

  /** A failure must not keep the supervisor from handling its other processes. */
  async #inTurn(verb: string, task: () => Promise<void>): Promise<void> {
    await this.#queue(task).catch((error: unknown) =>
      this.#logger.error({ process: this.name, error }, `cannot ${verb} ${this.name}: ${messageOf(error)}`),
    );
    this.#changed?.();
  }
}
