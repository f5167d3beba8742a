import { systemTimers, type Clock } from "@triarch/base";
import type { PlatformTimer, PlatformTimers, SleepOptions } from "@triarch/platform";
import { EventQueue } from "./event-queue.ts";
import { platformTimers } from "./platform-timers.ts";

/** A clock and its timers, which move only when the test moves them. */
export class FakeClock implements Clock, PlatformTimers {
  readonly #events = new EventQueue();
  readonly #timers = platformTimers({ after: (delayMs, run) => this.#events.add(delayMs, run) });
  #wallOffsetMs: number;

  constructor(startMs = Date.UTC(2026, 0, 1)) {
    this.#wallOffsetMs = startMs;
  }

  /** Runs the timers of the next `byMs`, each at its own time. No promise settles between them. */
  advance(byMs: number): void {
    const endMs = this.#events.nowMs + byMs;
    while (this.#events.runNext(endMs));
    this.#events.nowMs = Math.max(this.#events.nowMs, endMs);
  }

  /**
   * Like `advance`, for code that awaits between its timers.
   * @param settle resolves when the work that has begun is done; awaited before each timer and after the last
   */
  async pass(byMs: number, settle: () => Promise<void> = () => this.nextTurn()): Promise<void> {
    const endMs = this.#events.nowMs + byMs;
    do await settle();
    while (this.#events.runNext(endMs));
    this.#events.nowMs = Math.max(this.#events.nowMs, endMs);
  }

  /** Moves to the next timer and runs it. @returns false if there is none */
  runNext(): boolean {
    return this.#events.runNext();
  }

  /** Time passes and no timer runs, as in a blocked or frozen process. Timers that become due run late. */
  stall(byMs: number): void {
    this.#events.nowMs += byMs;
  }

  /** Sets the wall clock forward or back, as an administrator or NTP does. Timers and `monotonicMs` are unaffected. */
  stepWallClock(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  /** The number of timers that have yet to run. */
  get pendingTimers(): number {
    return this.#events.size;
  }

  nowMs(): number {
    return this.#wallOffsetMs + this.#events.nowMs;
  }

  monotonicMs(): number {
    return this.#events.nowMs;
  }

  after(delayMs: number, run: () => void): PlatformTimer {
    return this.#timers.after(delayMs, run);
  }

  every(intervalMs: number, run: () => void): PlatformTimer {
    return this.#timers.every(intervalMs, run);
  }

  poll(intervalMs: number, run: () => void): PlatformTimer {
    return this.#timers.every(intervalMs, run);
  }

  sleep(delayMs: number, options?: SleepOptions): Promise<void> {
    return this.#timers.sleep(delayMs, options);
  }

  timeout(delayMs: number): AbortSignal {
    return this.#timers.timeout(delayMs);
  }

  /** A turn of the real event loop, which takes no time on this clock. */
  nextTurn(): Promise<void> {
    return systemTimers.nextTurn();
  }
}
