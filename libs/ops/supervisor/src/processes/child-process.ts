// Runs one supervised process, writes its output to its log, and restarts it with back-off when it exits or hangs.
import { backoffDelayMs } from "@triarch/base";
import type { Platform, PlatformTimer, WithPlatform } from "@triarch/platform";
import { livenessSocketVariable, type Logger } from "@triarch/telemetry";
import { HangDetector } from "./hang-detector.ts";
import { launch, type Run } from "./launch.ts";
import { probeLiveness } from "./liveness-probe.ts";
import {
  socketPath,
  type LeaseCandidate,
  type ProcessSpec,
  type ProcessStatus,
  type SupervisorPaths,
} from "./process-spec.ts";

/** The restart delay doubles up to the maximum, and is reset once the process has run for `stableMs`. */
const backoffFirstMs = 200;
const backoffMaxMs = 10_000;
const stableMs = 20_000;
/** A process that has not exited this long after SIGTERM is killed. */
export const stopTimeoutMs = 15_000;

export interface ProcessHooks {
  readonly logger: Logger;
  changed(): void;
  /** Why it must not start now. The start is tried again later, as after an exit. */
  obstacle?(): string | undefined;
  /** A run of a leader election candidate has exited. */
  candidateExited?(lease: LeaseCandidate): void;
  /** Calls `stop`, which ends a run gracefully. */
  aroundStop?(stop: () => Promise<void>): Promise<void> | undefined;
}

/** What a supervisor needs of each of its processes. */
export type ManagedProcess = Pick<SupervisedProcess, keyof SupervisedProcess>;

export class SupervisedProcess {
  readonly #platform: Platform;
  readonly spec: ProcessSpec;
  readonly logFile: string;
  readonly #hooks: ProcessHooks;
  readonly #logger: Logger;
  readonly #socketPath: string;
  readonly #detector = new HangDetector();
  #child: Run | undefined;
  #state: ProcessStatus["state"] = "stopped";
  #restarts = 0;
  #lastExit: string | undefined;
  #earlyExits = 0;
  #timer: PlatformTimer | undefined;
  #wanted: boolean | undefined;
  #extraEnv: ProcessSpec["env"];

  constructor(spec: ProcessSpec, paths: SupervisorPaths, hooks: ProcessHooks, { platform }: WithPlatform) {
    this.#platform = platform;
    this.spec = spec;
    this.logFile = paths.log(spec.name);
    this.#socketPath = socketPath(platform, paths, spec.name);
    this.#hooks = hooks;
    this.#logger = hooks.logger;
  }

  /** It is not restarted when it exits. */
  get isHeld(): boolean {
    return this.#wanted === false;
  }

  /** Its unix socket, with /livez and /readyz. */
  get socketPath(): string {
    return this.#socketPath;
  }

  get status(): ProcessStatus {
    return {
      name: this.spec.name,
      group: this.spec.group,
      pid: this.#child?.pid,
      threadId: this.#child?.threadId,
      state: this.#state,
      restarts: this.#restarts,
      earlyExits: this.#earlyExits,
      lastExit: this.#lastExit,
      logFile: this.logFile,
    };
  }

  start(): void {
    this.#wanted = true;
    this.#timer?.cancel();
    if (this.#child !== undefined) return;
    const obstacle = this.#hooks.obstacle?.();
    if (obstacle !== undefined) return void this.#backOff(obstacle, this.#platform.clock.monotonicMs());
    const { spec } = this;
    const lease = spec.lease && {
      ...spec.lease,
      identity: `${spec.lease.identity}_${this.#platform.random.bytes(4).toString("hex")}`,
    };
    const startedAt = this.#platform.clock.monotonicMs();
    const command: ProcessSpec["command"] = lease ? [...spec.command, "--identity", lease.identity] : spec.command;
    const env = { ...spec.env, ...this.#extraEnv, [livenessSocketVariable]: this.#socketPath };
    const run = launch(this.#platform, { ...spec, command, env }, this.logFile);
    this.#child = run;
    this.#state = "running";
    let hang: string | undefined;
    const stopProbing = probeLiveness(this.#platform, {
      socketPath: this.#socketPath,
      pid: run.pid ?? this.#platform.process.pid,
      detector: this.#detector,
      onHang: (silentMs) => {
        if (this.#wanted !== true) return; // A drill holds it, or it is stopping.
        hang = `killed after ${Math.round(silentMs / 1000)} s without a response to /livez`;
        run.kill();
      },
    });
    void run.exited.then((how) => {
      stopProbing();
      this.#platform.files.rmSync(this.#socketPath, { force: true });
      if (lease !== undefined) this.#hooks.candidateExited?.(lease);
      this.#ended(hang ?? how, startedAt);
    });
    this.#hooks.changed();
  }

  /** Adds these environment variables to later runs. */
  async restartWith(env: ProcessSpec["env"]): Promise<void> {
    this.#extraEnv = env;
    await this.stop();
    this.start();
  }

  /** Kills the current run immediately, like a crash. */
  kill(): void {
    this.#child?.kill();
  }

  /** Suspends restarts until `start` is called. */
  hold(): void {
    this.#wanted = false;
    this.#timer?.cancel();
    if (this.#child === undefined) this.#state = "held";
    this.#hooks.changed();
  }

  /** Sends SIGTERM, then SIGKILL. Resolves when the process has exited. */
  async stop(): Promise<void> {
    this.#wanted = false;
    this.#timer?.cancel();
    const child = this.#child;
    if (child === undefined) {
      this.#state = "stopped";
      return;
    }
    await (this.#hooks.aroundStop?.(() => this.#stopRun(child)) ?? this.#stopRun(child));
  }

  async #stopRun(child: Run): Promise<void> {
    const timeoutMs = stopTimeoutMs + (this.spec.extraStopMs ?? 0);
    const timer = this.#platform.timers.after(timeoutMs, () => {
      this.#logger.warn(
        { process: this.spec.name, stopTimeoutMs: timeoutMs },
        `${this.spec.name} did not exit within ${timeoutMs / 1000} s; killing it`,
      );
      child.kill();
    });
    child.requestStop();
    await child.exited;
    timer.cancel();
    this.#state = "stopped";
  }

  #ended(how: string, startedAt: number): void {
    if (this.#child === undefined) return;
    this.#child = undefined;
    this.#lastExit = how;
    if (!this.#wanted) {
      this.#state = this.#state === "stopped" ? "stopped" : "held";
      this.#hooks.changed();
      return;
    }
    this.#restarts += 1;
    const waitMs = this.#backOff(how, startedAt);
    this.#logger.error(
      { process: this.spec.name, exit: how, waitMs, logFile: this.logFile },
      `${this.spec.name} exited (${how}); restarting in ${waitMs / 1000} s; log: ${this.logFile}`,
    );
  }

  /** @returns the delay */
  #backOff(how: string, startedAt: number): number {
    this.#lastExit = how;
    this.#earlyExits = this.#platform.clock.monotonicMs() - startedAt > stableMs ? 0 : this.#earlyExits + 1;
    const waitMs = backoffDelayMs(Math.max(0, this.#earlyExits - 1), { firstMs: backoffFirstMs, maxMs: backoffMaxMs });
    this.#state = "backoff";
    this.#timer = this.#platform.timers.after(waitMs, () => this.start());
    this.#hooks.changed();
    return waitMs;
  }
}
