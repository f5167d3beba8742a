import type { Platform } from "@triarch/platform";

/** Bounds the time that many small tasks take together in one turn of the event loop. */
export class TurnBudget {
  readonly #platform: Platform;
  readonly #msPerTurn: number;
  /** Each caller waits for its task, so there is at most one for each. */
  readonly #waiting: (() => void)[] = [];
  #spentMs = 0;
  #isRenewing = false;

  constructor(platform: Platform, msPerTurn: number) {
    this.#platform = platform;
    this.#msPerTurn = msPerTurn;
  }

  /** Runs the task now, or in a later turn if this one's time is spent. */
  run<T>(task: () => T): T | Promise<T> {
    if (this.#spentMs < this.#msPerTurn) return this.#timed(task);
    return new Promise<void>((resolve) => this.#waiting.push(resolve)).then(() => this.#timed(task));
  }

  #timed<T>(task: () => T): T {
    const startMs = this.#platform.clock.monotonicMs();
    if (!this.#isRenewing) void this.#renew();
    try {
      return task();
    } finally {
      this.#spentMs += this.#platform.clock.monotonicMs() - startMs;
    }
  }

  async #renew(): Promise<void> {
    this.#isRenewing = true;
    await this.#platform.timers.nextTurn();
    this.#isRenewing = false;
    this.#spentMs = 0;
    while (this.#spentMs < this.#msPerTurn && this.#waiting.length > 0) {
      this.#waiting.shift()?.();
      await Promise.resolve(); // The task runs here.
    }
  }
}
