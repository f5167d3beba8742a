// Measures the event loop's delay while many requests execute, and derives the ceiling on seats from it. An idle server
// has no timer.
import type { Clock, Timer, Timers } from "@triarch/base";
import { ceilingPeriodMs, ceilingSeatsMin, nextCeiling } from "@triarch/flow-control";

export interface LoadMonitorOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly seatsTotal: number;
  readonly onCeiling: (seats: number) => void;
}

export class LoadMonitor {
  readonly #options: LoadMonitorOptions;
  #ceiling = Infinity;
  #seatsInUse = 0;
  #seatsInUseMax = 0;
  #timer: Timer | undefined;

  constructor(options: LoadMonitorOptions) {
    this.#options = options;
  }

  requestStarted(seats: number): void {
    this.#seatsInUse += seats;
    this.#seatsInUseMax = Math.max(this.#seatsInUseMax, this.#seatsInUse);
    if (this.#timer === undefined && this.#seatsInUse > ceilingSeatsMin) this.#schedule();
  }

  requestEnded(seats: number): void {
    this.#seatsInUse -= seats;
  }

  close(): void {
    this.#timer?.cancel();
  }

  #schedule(): void {
    const { clock, timers } = this.#options;
    const dueMs = clock.monotonicMs() + ceilingPeriodMs;
    this.#timer = timers.after(ceilingPeriodMs, () => this.#sample(clock.monotonicMs() - dueMs));
  }

  #sample(loopDelayMs: number): void {
    const { seatsTotal, onCeiling } = this.#options;
    const ceiling = nextCeiling(this.#ceiling, { loopDelayMs, seatsInUse: this.#seatsInUseMax }, seatsTotal);
    this.#seatsInUseMax = this.#seatsInUse;
    this.#timer = undefined;
    if (ceiling < Infinity || this.#seatsInUse > ceilingSeatsMin) this.#schedule();
    if (ceiling === this.#ceiling) return;
    this.#ceiling = ceiling;
    onCeiling(ceiling);
  }
}
