// The timers of a `Platform`, with Node's behaviour, on any source of simulated time.
import type { Timer, Timers } from "@triarch/base";
import type { PlatformTimer, PlatformTimers, SleepOptions } from "@triarch/platform";

type Source = Pick<Timers, "after">;

/** As in Node, a delay outside this range becomes the minimum. */
const delayMsMin = 1;
const delayMsMax = 2 ** 31 - 1;

/** Shared, because most timeouts expire long after their work has ended. */
const timedOut = new DOMException("The operation was aborted due to timeout", "TimeoutError");

/** Simulated time keeps no thread alive, so `unref` has nothing to do. */
class SimulatedTimer implements PlatformTimer {
  readonly #source: Source;
  readonly #delayMs: number;
  readonly #run: () => void;
  /** Undefined once it is cancelled. */
  #pending: Timer | undefined;

  constructor(source: Source, delayMs: number, run: () => void) {
    this.#source = source;
    this.#delayMs = delayMs >= delayMsMin && delayMs <= delayMsMax ? delayMs : delayMsMin;
    this.#run = run;
    this.#pending = source.after(this.#delayMs, run);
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
    this.#pending = this.#source.after(this.#delayMs, this.#run);
    return this;
  }

  [Symbol.dispose](): void {
    this.cancel();
  }
}

export function platformTimers(source: Source): PlatformTimers {
  const every = (intervalMs: number, run: () => void): PlatformTimer => {
    const timer: SimulatedTimer = new SimulatedTimer(source, intervalMs, () => {
      timer.refresh();
      run();
    });
    return timer;
  };
  return {
    after: (delayMs, run) => new SimulatedTimer(source, delayMs, run),
    every,
    poll: every,
    nextTurn: () => new Promise((resolve) => source.after(0, resolve)),
    sleep: (delayMs, options = {}) => sleep(source, delayMs, options),
    timeout(delayMs) {
      const controller = new AbortController();
      source.after(delayMs, () => controller.abort(timedOut));
      return controller.signal;
    },
  };
}

function sleep(source: Source, delayMs: number, { signal }: SleepOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      timer.cancel();
      const error = new Error("The operation was aborted", { cause: signal?.reason });
      reject(Object.assign(error, { name: "AbortError", code: "ABORT_ERR" }));
    };
    const timer = new SimulatedTimer(source, delayMs, () => {
      signal?.removeEventListener("abort", abort);
      resolve();
    });
    if (signal?.aborted === true) abort();
    else signal?.addEventListener("abort", abort, { once: true });
  });
}
