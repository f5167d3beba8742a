/** All code reads the time through this interface. Edge packages use `systemClock`, and tests pass a fake one. */
export interface Clock {
  /** Wall clock, milliseconds since the Unix epoch. For timestamps that people or other machines read. */
  nowMs(): number;
  /** Monotonic milliseconds from an arbitrary start. For durations and deadlines. */
  monotonicMs(): number;
}

export const systemClock: Clock = {
  nowMs: () => Date.now(),
  monotonicMs: () => performance.now(),
};
