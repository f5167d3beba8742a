// A job that runs on demand and never overlaps itself. A request during a run causes one more run.
import type { Timer, Timers } from "@triarch/base";

export class SerialTask {
  readonly #timers: Timers;
  readonly #job: () => Promise<number | undefined>;
  #requested = false;
  #closed = false;
  #running: Promise<void> | undefined;
  #timer: Timer | undefined;

  /** @param job must not reject. It returns the delay until its next run, or undefined to wait for a request. */
  constructor(timers: Timers, job: () => Promise<number | undefined>) {
    this.#timers = timers;
    this.#job = job;
  }

  request(): void {
    this.#requested = true;
    if (!this.#closed) this.#running ??= this.#run();
  }

  /** Resolves when the current run is over. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    await this.#running;
  }

  async #run(): Promise<void> {
    // Requests of the same turn share one run.
    await Promise.resolve();
    while (this.#requested && !this.#closed) {
      this.#requested = false;
      this.#timer?.cancel();
      const delayMs = await this.#job();
      if (delayMs !== undefined && !this.#closed) this.#timer = this.#timers.after(delayMs, () => this.request());
    }
    this.#running = undefined;
  }
}
