import { setImmediate as nextTurn } from "node:timers/promises";
import { ManualClock, type Timer, type Timers } from "@triarch/base";

/** A clock whose timers fire only inside `pass`. */
export class ManualTimers extends ManualClock implements Timers {
  readonly #timers = new Set<{ readonly atMs: number; readonly run: () => void }>();

  after(delayMs: number, run: () => void): Timer {
    const timer = { atMs: this.monotonicMs() + delayMs, run };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }

  every(): never {
    throw new Error("the kubelet uses no intervals");
  }

  nextTurn(): Promise<void> {
    return nextTurn();
  }

  async pass(durationMs: number): Promise<void> {
    const endMs = this.monotonicMs() + durationMs;
    for (;;) {
      await nextTurn();
      const [next] = [...this.#timers]
        .filter(({ atMs }) => atMs <= endMs)
        .sort((left, right) => left.atMs - right.atMs);
      this.advance((next?.atMs ?? endMs) - this.monotonicMs());
      if (next === undefined) return;
      this.#timers.delete(next);
      next.run();
    }
  }
}
