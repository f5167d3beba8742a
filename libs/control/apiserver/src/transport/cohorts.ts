// Cohort scheduling (Larus and Parkes, 2002): the requests of one turn of the event loop are all read first and then
// started together. Their promises interleave, so each step runs for all of them in a row. That is cheaper than serving
// them one by one, probably because a step's code stays in the CPU caches; see ADR 12.
import type { Timers } from "@triarch/base";

/** Maximum cohort size. A full cohort starts immediately, and later requests form the next one. */
export const cohortRequestsMax = 64;
/** A larger request starts alone: its cost is dominated by its size, and a cohort decodes all its bodies at once. */
export const cohortBodyBytesMax = 32 * 1024;

export class Cohorts {
  readonly #timers: Pick<Timers, "nextTurn">;
  #begun: PromiseWithResolvers<void> | undefined;
  #waiting = 0;

  constructor(timers: Pick<Timers, "nextTurn">) {
    this.#timers = timers;
  }

  /** @returns a promise that resolves by the end of this turn, or undefined if the request may start now */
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
