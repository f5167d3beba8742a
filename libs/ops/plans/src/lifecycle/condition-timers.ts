/** After a longer gap between two observations, the conditions may have ended and begun again unseen. */
const gapMsMax = 30_000;

/**
 * How long each condition has held without a break, by a monotonic clock. The times are not stored: a new leader starts
 * from zero, so it acts later and never sooner.
 */
export class ConditionTimers {
  #sinceMs = new Map<string, number>();
  #observedAtMs = -Infinity;

  /** @param conditions all that hold now. @returns the age of each in milliseconds */
  observe(conditions: readonly string[], monotonicMs: number): ReadonlyMap<string, number> {
    const earlier = monotonicMs - this.#observedAtMs > gapMsMax ? undefined : this.#sinceMs;
    this.#observedAtMs = monotonicMs;
    this.#sinceMs = new Map(conditions.map((condition) => [condition, earlier?.get(condition) ?? monotonicMs]));
    return new Map([...this.#sinceMs].map(([condition, sinceMs]) => [condition, monotonicMs - sinceMs]));
  }
}
