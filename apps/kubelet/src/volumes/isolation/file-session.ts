// One series of file calls and commands on a path that may hang. It is given up when a single step takes too long.
import type { ChildProcess, SpawnOptions } from "node:child_process";
import { serialQueue, type Timer, type Timers } from "@triarch/base";
import { runCommand } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { helperFiles } from "./helper-files.ts";
import type { HelperLease, HelperPool } from "./helper-pool.ts";
import type { CallName } from "./helper-protocol.ts";

export interface SessionOptions {
  readonly timers: Timers;
  readonly helpers: Pick<HelperPool, "lease">;
  readonly patienceMs: number;
  /** Called at most once. No step begins afterwards, except that open files are closed. */
  readonly onOverdue: () => void;
}

export class FileSession {
  /** Its files are a helper's, and so is its pid, so that `/proc/PID/fd` leads to the files that it opens. */
  readonly platform: Platform;
  readonly #own: Platform;
  readonly #options: SessionOptions;
  readonly #serially = serialQueue();
  readonly #commands = new Set<ChildProcess>();
  /** Undefined while the session has only run commands. */
  #lease: HelperLease | undefined;
  #patienceMs: number;
  #steps = 0;
  #timer: Timer | undefined;
  #isOverdue = false;
  #isCancelled = false;

  constructor(platform: Platform, options: SessionOptions) {
    this.#own = platform;
    this.#options = options;
    this.#patienceMs = options.patienceMs;
    const removeTree = async (path: string): Promise<void> => {
      await runCommand("rm", ["-rf", "--one-file-system", "--", path], { platform: this.platform });
    };
    const spawn = (file: string, args: readonly string[], given: SpawnOptions) => this.#spawn(file, args, given);
    this.platform = {
      ...platform,
      files: helperFiles(platform.files, { call: (name, args) => this.#call(name, args), removeTree }),
      programs: { spawn: spawn as Platform["programs"]["spawn"] },
      process: Object.create(platform.process, { pid: { get: () => this.#helper().pid } }) as Platform["process"],
    };
  }

  /** Ends a walk at its next file call. Commands still run, because a mount takes several. */
  cancel(patienceMs: number): void {
    this.#isCancelled = true;
    if (patienceMs >= this.#patienceMs) return;
    this.#patienceMs = patienceMs;
    this.#restartTimer();
  }

  /** For a session whose work has ended. */
  close(): void {
    this.#timer?.cancel();
    this.#lease?.release();
  }

  #helper(): HelperLease {
    return (this.#lease ??= this.#options.helpers.lease());
  }

  #call(name: CallName, args: readonly unknown[]): Promise<unknown> {
    return this.#serially(async () => {
      if (name !== "close" && (this.#isOverdue || this.#isCancelled)) throw new Error("the file call was cancelled");
      const helper = this.#helper();
      this.#countSteps(1);
      return helper.call(name, args).finally(() => this.#countSteps(-1));
    });
  }

  #spawn(file: string, args: readonly string[], options: SpawnOptions): ChildProcess {
    if (this.#isOverdue) throw new Error(`${file} was cancelled`);
    const child = this.#own.programs.spawn(file, args, options);
    const ended = (): void => void (this.#commands.delete(child) && this.#countSteps(-1));
    this.#commands.add(child);
    this.#countSteps(1);
    return child.once("close", ended).once("error", ended);
  }

  #countSteps(change: 1 | -1): void {
    this.#steps += change;
    this.#restartTimer();
  }

  /** Only the time in a step counts, because the work may also wait for the API. */
  #restartTimer(): void {
    this.#timer?.cancel();
    if (this.#steps === 0 || this.#isOverdue) return;
    this.#timer = this.#options.timers.after(this.#patienceMs, () => {
      this.#isOverdue = true;
      for (const child of this.#commands) child.kill("SIGKILL");
      this.#lease?.abandon();
      this.#options.onOverdue();
    });
  }
}
