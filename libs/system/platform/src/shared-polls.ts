// Runs a thread's periodic checks from one timer. Waking an idle thread costs far more than such a check, so each runs at
// the multiples of its interval, where it meets the others.
import type { Clock, Timer, Timers } from "@triarch/base";

interface Poll {
  readonly intervalMs: number;
  readonly run: () => void;
  dueAtMs: number;
}

export class SharedPolls {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #after: Timers["after"];
  readonly #polls = new Set<Poll>();
  #timer: Timer | undefined;

  constructor(clock: Pick<Clock, "monotonicMs">, after: Timers["after"]) {
    this.#clock = clock;
    this.#after = after;
  }

  add(intervalMs: number, run: () => void): Timer {
    const poll = { intervalMs: Math.max(1, intervalMs), run, dueAtMs: this.#clock.monotonicMs() + intervalMs };
    this.#polls.add(poll);
    this.#schedule();
    return { cancel: () => void this.#polls.delete(poll) };
  }

  #schedule(): void {
    this.#timer?.cancel();
    let dueAtMs = Infinity;
    for (const poll of this.#polls) dueAtMs = Math.min(dueAtMs, poll.dueAtMs);
    if (dueAtMs === Infinity) return;
    this.#timer = this.#after(Math.max(1, Math.ceil(dueAtMs - this.#clock.monotonicMs())), () => this.#runDue(dueAtMs));
  }

  #runDue(plannedAtMs: number): void {
    // A timer can fire slightly early.
    const nowMs = Math.max(plannedAtMs, this.#clock.monotonicMs());
    try {
      for (const poll of this.#polls) {
        if (poll.dueAtMs > nowMs) continue;
        poll.dueAtMs = (Math.floor(nowMs / poll.intervalMs) + 1) * poll.intervalMs;
        poll.run();
      }
    } finally {
      this.#schedule();
    }
  }
}
