import { messageOf } from "@triarch/base";
import { Violation, type PromiseName } from "./violation.ts";
import type { World } from "./world.ts";

/** Waiting, on the world's clock. */
export class Time {
  readonly #world: Pick<World, "clock" | "timers">;
  readonly #startMs: number;

  constructor(world: Pick<World, "clock" | "timers">) {
    this.#world = world;
    this.#startMs = world.clock.monotonicMs();
  }

  /** Since the start of the scenario. */
  get seconds(): number {
    return (this.#world.clock.monotonicMs() - this.#startMs) / 1000;
  }

  sleep(seconds: number): Promise<void> {
    return new Promise((resolve) => this.#world.timers.after(seconds * 1000, resolve));
  }

  /** Repeats `attempt` while it throws. @throws its last error, or a Violation at once */
  async until<T>(seconds: number, attempt: () => Promise<T>, pollSeconds = 1): Promise<T> {
    const deadline = this.seconds + seconds;
    for (;;) {
      const isLast = this.seconds >= deadline;
      try {
        return await attempt();
      } catch (error) {
        if (isLast || error instanceof Violation) throw error;
      }
      await this.sleep(pollSeconds);
    }
  }

  /** Like `until`, where running out of time breaks the promise. */
  async within<T>(seconds: number, promise: PromiseName, attempt: () => Promise<T>): Promise<T> {
    try {
      return await this.until(seconds, attempt);
    } catch (error) {
      throw error instanceof Violation ? error : new Violation(promise, messageOf(error));
    }
  }
}
