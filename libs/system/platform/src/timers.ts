import { setTimeout as delay } from "node:timers/promises";
import { systemClock, systemTimers, type Timer, type Timers } from "@triarch/base";
import { SharedPolls } from "./shared-polls.ts";

export interface PlatformTimer extends Timer, Disposable {
  /** It no longer keeps the thread alive. */
  unref(): this;
  /** Starts its delay again, even if it has fired. It does nothing after `cancel`. */
  refresh(): this;
}

export interface SleepOptions {
  readonly signal?: AbortSignal | undefined;
  /** False: it does not keep the thread alive. */
  readonly ref?: boolean;
}

export interface PlatformTimers extends Timers {
  after(delayMs: number, run: () => void): PlatformTimer;
  every(intervalMs: number, run: () => void): PlatformTimer;
  /**
   * As `every`, but a call after the first may come early, to share a wake-up with other polls. So do not count the calls
   * to measure time. It does not keep the thread alive.
   */
  poll(intervalMs: number, run: () => void): Timer;
  /** @throws AbortError, whose cause is the signal's reason */
  sleep(delayMs: number, options?: SleepOptions): Promise<void>;
  /** Aborts with a `TimeoutError`, and does not keep the thread alive. */
  timeout(delayMs: number): AbortSignal;
}

class SystemTimer implements PlatformTimer {
  readonly #timeout: NodeJS.Timeout;

  constructor(timeout: NodeJS.Timeout) {
    this.#timeout = timeout;
  }

  cancel(): void {
    clearTimeout(this.#timeout);
  }

  unref(): this {
    this.#timeout.unref();
    return this;
  }

  refresh(): this {
    this.#timeout.refresh();
    return this;
  }

  [Symbol.dispose](): void {
    this.cancel();
  }
}

const polls = new SharedPolls(systemClock, (delayMs, run) => new SystemTimer(setTimeout(run, delayMs)).unref());

export const systemPlatformTimers: PlatformTimers = {
  after: (delayMs, run) => new SystemTimer(setTimeout(run, delayMs)),
  every: (intervalMs, run) => new SystemTimer(setInterval(run, intervalMs)),
  poll: (intervalMs, run) => polls.add(intervalMs, run),
  nextTurn: () => systemTimers.nextTurn(),
  sleep: (delayMs, options) => delay(delayMs, undefined, options),
  timeout: (delayMs) => AbortSignal.timeout(delayMs),
};
