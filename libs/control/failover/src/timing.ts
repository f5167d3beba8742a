// ADR 23 derives these.

export const guardTiming = {
  renewMs: 2_000,
  /** Without a renewal for this long, a guard ends its run and asks the witnesses to end theirs. */
  outageMs: 8_000,
  /** From the end of a lease until its pods have been killed. It also covers clocks whose rates differ. */
  stopMs: 5_000,
} as const;

const leaseMsMin = 20_000;

/** A node keeps its pods for longer than the cluster waits for it. */
export function leaseMsOf(failoverMs: number): number {
  return Math.max(leaseMsMin, failoverMs + 10_000);
}
