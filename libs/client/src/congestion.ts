// Tells a saturated cluster, where most health checks are slow, from a healthy one with a single stall. Pure.

/** One stall counts for at most this much, so that it cannot look like saturation. */
const sampleMaxMs = 400;
const sampleWeight = 1 / 32;
const averageMinMs = 25;
const graceFactor = 50;
const graceMaxMs = 5_000;

/** A moving average of health check latency. */
export class Congestion {
  #averageMs = 0;

  observe(latencyMs: number): void {
    this.#averageMs += (Math.min(latencyMs, sampleMaxMs) - this.#averageMs) * sampleWeight;
  }

  /** Extra time before watches and writes leave a slow master. Moving them costs handshakes, which add to the load. */
  get graceMs(): number {
    return Math.min(graceMaxMs, Math.max(0, this.#averageMs - averageMinMs) * graceFactor);
  }
}
