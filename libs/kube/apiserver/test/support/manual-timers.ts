import { ManualClock, type Timer, type Timers } from "@triarch/base";

export class ManualTimers implements Timers {
  readonly clock = new ManualClock();
  readonly #waiting = new Set<{ readonly atMs: number; readonly run: () => void }>();

  after(delayMs: number, run: () => void): Timer {
    const timer = { atMs: this.clock.monotonicMs() + delayMs, run };
    this.#waiting.add(timer);
    return { cancel: () => void this.#waiting.delete(timer) };
  }

  every(intervalMs: number, run: () => void): Timer {
    const again = (): void => {
      timer = this.after(intervalMs, again);
      run();
    };
    let timer = this.after(intervalMs, again);
    return { cancel: () => timer.cancel() };
  }

  async nextTurn(): Promise<void> {}

  advance(byMs: number): void {
    this.clock.advance(byMs);
    for (const timer of [...this.#waiting]) {
      if (timer.atMs > this.clock.monotonicMs()) continue;
      this.#waiting.delete(timer);
      timer.run();
    }
  }

  get size(): number {
    return this.#waiting.size;
  }
}
