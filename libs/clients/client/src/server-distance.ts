// How far away one server is. Slow probes may mean a distant server or a busy one. Its kernel completes a TCP handshake
// at once in either case, so those tell them apart. They are made only while all recent probes have been slow.
import { RoundTrips, type Clock } from "@triarch/base";

/** Between two handshakes, once they agree with a distance. */
const handshakePauseMs = 20_000;

/** Opens a TCP connection and closes it. It must settle. @returns whether it was accepted */
export type Knock = () => Promise<boolean>;

export class ServerDistance {
  readonly #clock: Clock;
  readonly #knock: Knock | undefined;
  readonly #probes = new RoundTrips();
  readonly #handshakes = new RoundTrips();
  /** Infinity while one is in flight. */
  #handshakeDueMs = 0;

  constructor(clock: Clock, knock: Knock | undefined) {
    this.#clock = clock;
    this.#knock = knock;
  }

  /** 0 on a LAN, and until it is known. */
  get ms(): number {
    return Math.min(this.#probes.distanceMs, this.#handshakes.distanceMs);
  }

  /** Whether it is too early to replace the probes with heartbeats. */
  get needsProbes(): boolean {
    return this.#knock !== undefined && !(this.#probes.isSettled && (this.ms === 0 || this.#handshakes.isSettled));
  }

  probeTook(latencyMs: number): void {
    this.#probes.observe(latencyMs);
    const mayBeDistant = this.#probes.isSettled && this.#probes.distanceMs > 0;
    if (this.#knock !== undefined && mayBeDistant && this.#clock.monotonicMs() >= this.#handshakeDueMs)
      void this.#measure(this.#knock);
  }

  async #measure(knock: Knock): Promise<void> {
    const startedAtMs = this.#clock.monotonicMs();
    this.#handshakeDueMs = Infinity;
    const isAccepted = await knock();
    const nowMs = this.#clock.monotonicMs();
    if (isAccepted) this.#handshakes.observe(nowMs - startedAtMs);
    this.#handshakeDueMs = this.#handshakes.isSettled ? nowMs + handshakePauseMs : nowMs;
  }
}
