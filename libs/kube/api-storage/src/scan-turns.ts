import type { Timers } from "@triarch/base";

/** How long the paused scans of one server may run in a turn of the event loop, plus one slice. */
const scanMsPerTurn = 10;

/** Resumes paused scans in order. If each took a slice in every turn, a turn would grow with their number. */
export class ScanTurns {
  readonly #timers: Pick<Timers, "nextTurn">;
  readonly #nowMs: () => number;
  /** At most one for each list and watch. */
  readonly #waiting = new Set<() => void>();
  #isScheduled = false;

  constructor(timers: Pick<Timers, "nextTurn">, nowMs: () => number) {
    this.#timers = timers;
    this.#nowMs = nowMs;
  }

  /** Runs `slice` in a later turn of the event loop. @returns a function that cancels it */
  soon(slice: () => void): () => void {
    const entry = (): void => slice();
    this.#waiting.add(entry);
    this.#schedule();
    return () => void this.#waiting.delete(entry);
  }

  next(): Promise<void> {
    return new Promise((resolve) => void this.soon(resolve));
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    void this.#timers.nextTurn().then(() => this.#turn());
  }

  async #turn(): Promise<void> {
    const endMs = this.#nowMs() + scanMsPerTurn;
    // A scan that pauses again is behind these, and waits for the next turn.
    let left = this.#waiting.size;
    for (const slice of this.#waiting) {
      this.#waiting.delete(slice);
      slice();
      await Promise.resolve(); // A list continues here.
      if (--left === 0 || this.#nowMs() >= endMs) break;
    }
    this.#isScheduled = false;
    this.#schedule();
  }
}
