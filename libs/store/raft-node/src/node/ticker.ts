/**
 * Delivers Raft's ticks without waking the thread for those that only advance a counter. They are delivered before the
 * next input or the next tick that matters, so the core sees the sequence that a periodic timer would give it.
 *
 * As with such a timer, the ticks of a pause are lost: only those that it had planned to sleep through are made up.
 */
import type { Clock, Timer, Timers } from "@triarch/base";

export interface TickerOptions {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Pick<Timers, "every">;
  readonly tickMs: number;
  /** How many of the next ticks have no effect that must be on time, unless an input comes first. */
  readonly quietTicks: () => number;
  readonly onTick: (isQuiet: boolean) => void;
}

export class Ticker {
  readonly #options: TickerOptions;
  /** Undefined unless it is running. */
  #timer: Timer | undefined;
  #periodMs = 0;
  #tickedAtMs = 0;
  /** The undelivered ticks before the one that the timer is set for. */
  #skipped = 0;
  /** The timer is postponed at most once for each tick, however many inputs there are. */
  #mayPostpone = false;

  constructor(options: TickerOptions) {
    this.#options = options;
  }

  start(): void {
    this.#tickedAtMs = this.#options.clock.monotonicMs();
    this.#setTimer(0);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#skipped = 0;
  }

  beforeInput(): void {
    if (this.#skipped === 0) return;
    const { clock, tickMs, onTick } = this.#options;
    const nowMs = clock.monotonicMs();
    while (this.#skipped > 0 && nowMs - this.#tickedAtMs >= tickMs) {
      this.#skipped -= 1;
      this.#tickedAtMs += tickMs;
      this.#mayPostpone = true;
      onTick(true);
    }
  }

  afterInput(): void {
    if (this.#timer === undefined) return;
    const quiet = this.#options.quietTicks();
    if (quiet < this.#skipped || (quiet > this.#skipped && this.#mayPostpone)) this.#setTimer(quiet);
  }

  #setTimer(skipped: number): void {
    const { clock, timers, tickMs } = this.#options;
    const nowMs = clock.monotonicMs();
    this.#tickedAtMs = Math.max(this.#tickedAtMs, nowMs - tickMs);
    this.#skipped = skipped;
    this.#mayPostpone = false;
    this.#timer?.cancel();
    this.#periodMs = Math.max(1, Math.round(this.#tickedAtMs + (skipped + 1) * tickMs - nowMs));
    this.#timer = timers.every(this.#periodMs, this.#wake);
  }

  readonly #wake = (): void => {
    const { clock, tickMs, quietTicks, onTick } = this.#options;
    this.#tickedAtMs = clock.monotonicMs();
    this.#mayPostpone = false;
    for (; this.#skipped > 0; this.#skipped--) onTick(true);
    onTick(false);
    if (this.#timer === undefined) return;
    this.#skipped = quietTicks();
    if (this.#periodMs !== (this.#skipped + 1) * tickMs) this.#setTimer(this.#skipped);
    this.#mayPostpone = true;
  };
}
