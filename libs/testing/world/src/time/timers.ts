import type { Timer } from "@triarch/base";
import type { PlatformTimer, PlatformTimers, SleepOptions } from "@triarch/platform";
import type { Task } from "./task.ts";

/** As in Node, a delay outside this range becomes the minimum. */
const delayMsMin = 1;
const delayMsMax = 2 ** 31 - 1;

/** Shared, because most timeouts expire long after their work has ended. */
const timedOut = new DOMException("The operation was aborted due to timeout", "TimeoutError");

/** A thread ends when its `main` returns, so it does not matter which timers would keep it alive. */
class TaskTimer implements PlatformTimer {
  readonly #task: Task;
  readonly #delayMs: number;
  readonly #run: () => void;
  /** Undefined once it is cancelled. */
  #pending: Timer | undefined;

  constructor(task: Task, delayMs: number, run: () => void) {
    this.#task = task;
    this.#delayMs = delayMs >= delayMsMin && delayMs <= delayMsMax ? delayMs : delayMsMin;
    this.#run = run;
    this.#pending = task.after(this.#delayMs, run);
  }

  cancel(): void {
    this.#pending?.cancel();
    this.#pending = undefined;
  }

  unref(): this {
    return this;
  }

  refresh(): this {
    if (this.#pending === undefined) return this;
    this.#pending.cancel();
    this.#pending = this.#task.after(this.#delayMs, this.#run);
    return this;
  }

  [Symbol.dispose](): void {
    this.cancel();
  }
}

export function taskTimers(task: Task): PlatformTimers {
  return {
    after: (delayMs, run) => new TaskTimer(task, delayMs, run),
    every(intervalMs, run) {
      const timer: TaskTimer = new TaskTimer(task, intervalMs, () => {
        timer.refresh();
        run();
      });
      return timer;
    },
    nextTurn: () => new Promise((resolve) => task.after(0, resolve)),
    sleep: (delayMs, options = {}) => sleep(task, delayMs, options),
    timeout(delayMs) {
      const controller = new AbortController();
      task.after(delayMs, () => controller.abort(timedOut));
      return controller.signal;
    },
  };
}

function sleep(task: Task, delayMs: number, { signal }: SleepOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      timer.cancel();
      const error = new Error("The operation was aborted", { cause: signal?.reason });
      reject(Object.assign(error, { name: "AbortError", code: "ABORT_ERR" }));
    };
    const timer = new TaskTimer(task, delayMs, () => {
      signal?.removeEventListener("abort", abort);
      resolve();
    });
    if (signal?.aborted === true) abort();
    else signal?.addEventListener("abort", abort, { once: true });
  });
}
