import { systemTimers } from "@triarch/base";

/** Bounds the time that many small tasks take together in one turn of the event loop. */
export class TurnBudget {
  readonly #msPerTurn: number;
  /** Each caller waits for its task, so there is at most one for each. */
  readonly #waiting: (() => void)[] = [];
  #spentMs = 0;
  #isRenewing = false;

  constructor(msPerTurn: number) {
    this.#msPerTurn = msPerTurn;
  }

  /** Runs the task now, or in a later turn if this one's time is spent. */
  run<T>(task: () => T): T | Promise<T> {
    if (this.#spentMs < this.#msPerTurn) return this.#timed(task);
    return new Promise<void>((resolve) => this.#waiting.push(resolve)).then(() => this.#timed(task));
  }

  #timed<T>(task: () => T): T {
    const startMs = performance.now();
    if (!this.#isRenewing) void this.#renew();
    try {
      return task();
    } finally {
      this.#spentMs += performance.now() - startMs;
    }
  }

  async #renew(): Promise<void> {
    this.#isRenewing = true;
    await systemTimers.nextTurn();
    this.#isRenewing = false;
    this.#spentMs = 0;
    while (this.#spentMs < this.#msPerTurn && this.#waiting.length > 0) {
      this.#waiting.shift()?.();
      await Promise.resolve(); // The task runs here.
    }
  }
}
