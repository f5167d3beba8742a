// Decides whether a component that does not respond to /livez is hung or only slow. Time counts against it only while it
// could have responded: not while it waits for a CPU or a disk, and not while the supervisor itself is stalled.

export const probeIntervalMs = 2_000;
/** How long a component may be silent. It doubles after each hang, so that an unusually long task finishes at last. */
const silenceFirstMs = 30_000;
const silenceMaxMs = 480_000;
/** After responding for this long, a component gets the first limit again. */
const recoveredAfterMs = 600_000;

/** One interval in which a probe stayed without a response. */
export interface SilentInterval {
  readonly elapsedMs: number;
  /** The longest that one of the component's threads waited for a CPU. */
  readonly cpuWaitMs: number;
  /** One of its threads is in an uninterruptible wait, from which SIGKILL would not free it. */
  readonly waitsForDisk: boolean;
}

/** One per component; it outlives the component's runs. */
export class HangDetector {
  #limitMs = silenceFirstMs;
  #silentMs = 0;
  #responses = 0;

  responded(): void {
    this.#silentMs = 0;
    this.#responses += 1;
    if (this.#responses * probeIntervalMs >= recoveredAfterMs) this.#limitMs = silenceFirstMs;
  }

  /** @returns how long the component has been silent if it is hung, and otherwise undefined */
  stayedSilent({ elapsedMs, cpuWaitMs, waitsForDisk }: SilentInterval): number | undefined {
    if (waitsForDisk) return undefined;
    this.#silentMs += Math.min(probeIntervalMs, Math.max(0, elapsedMs - cpuWaitMs));
    if (this.#silentMs < this.#limitMs) return undefined;
    const silentMs = this.#silentMs;
    this.#limitMs = Math.min(silenceMaxMs, 2 * this.#limitMs);
    this.#silentMs = 0;
    this.#responses = 0;
    return silentMs;
  }
}
