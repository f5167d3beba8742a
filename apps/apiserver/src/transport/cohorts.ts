// Cohort scheduling (Larus and Parkes, 2002): the requests of one turn of the event loop are first read and then begun
// together. Promises take turns, so each step runs for all of them. That costs less than taking them one by one, probably
// because a step's code stays in the processor's caches; ADR 12.
import type { Timers } from "@triarch/base";

/** Requests that wait together; past it they begin at once, and the next ones gather. */
export const cohortRequestsMax = 64;
/** A larger request begins alone: its time goes into its own bytes, and a cohort's bodies are all decoded at once. */
export const cohortBodyBytesMax = 32 * 1024;

export class Cohorts {
  readonly #timers: Pick<Timers, "nextTurn">;
  #begun: PromiseWithResolvers<void> | undefined;
  #waiting = 0;

  constructor(timers: Pick<Timers, "nextTurn">) {
    this.#timers = timers;
  }

  /** @returns resolves when the request may begin, at the end of this turn at the latest. Undefined: now. */
  join(bodyBytes: number): Promise<void> | undefined {
    if (bodyBytes > cohortBodyBytesMax) return undefined;
    if (this.#begun === undefined) {
      this.#begun = Promise.withResolvers();
      void this.#timers.nextTurn().then(() => this.#begin());
    }
    const { promise } = this.#begun;
    this.#waiting += 1;
    if (this.#waiting === cohortRequestsMax) this.#begin();
    return promise;
  }

  #begin(): void {
    this.#begun?.resolve();
    this.#begun = undefined;
    this.#waiting = 0;
  }
}
