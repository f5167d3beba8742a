import type { Clock } from "@triarch/base";

/** Infers an outage of the API from a pause in the signs that it works. */
export class ApiOutages {
  readonly #clock: Clock;
  readonly #pauseMs: number;
  #lastSignMs: number;
  #lastEndMs = -Infinity;

  /** @param pauseMs the shortest pause that counts as an outage */
  constructor(clock: Clock, pauseMs: number) {
    this.#clock = clock;
    this.#pauseMs = pauseMs;
    this.#lastSignMs = clock.monotonicMs();
  }

  /** The monotonic time at which the last outage ended. */
  get lastEndMs(): number {
    return this.#lastEndMs;
  }

  noteWorking(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#lastSignMs >= this.#pauseMs) this.#lastEndMs = nowMs;
    this.#lastSignMs = nowMs;
  }
}
