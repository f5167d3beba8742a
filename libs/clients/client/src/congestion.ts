// Distinguishes a saturated cluster, where most health checks are slow, from a healthy one with a single stall. Pure.

/** One stall counts for at most this much, so that it cannot look like saturation. */
const sampleMaxMs = 400;
const sampleWeight = 1 / 32;
const averageMinMs = 25;
const graceFactor = 50;
const graceMaxMs = 5_000;
const probeSpacingShare = 0.1;

/** A moving average of health check latency. */
export class Congestion {
  #averageMs = 0;

  observe(latencyMs: number): void {
    this.#averageMs += (Math.min(latencyMs, sampleMaxMs) - this.#averageMs) * sampleWeight;
  }

  /** Extra time before work leaves a slow server. Moving it costs handshakes, which add to the load. */
  get graceMs(): number {
    return Math.min(graceMaxMs, Math.max(0, this.#averageMs - averageMinMs) * graceFactor);
  }

  /** Extra time between the checks that slow requests trigger, since on a saturated cluster every request is slow. */
  get probeSpacingMs(): number {
    return this.graceMs * probeSpacingShare;
  }
}
