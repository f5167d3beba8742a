// Counts requests, streams and uploads in flight, so that a graceful stop can wait for them.
import type { Platform } from "@triarch/platform";

export class Activity {
  readonly #platform: Platform;
  /** Requests whose body is still being received. */
  #uploads = 0;
  readonly #waiters = new Set<() => void>();
  #requests = 0;
  #streams = 0;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  get uploads(): number {
    return this.#uploads;
  }

  get requests(): number {
    return this.#requests;
  }

  get streams(): number {
    return this.#streams;
  }

  /** Counts a request from the moment its headers arrive, so that a stop waits for its body. */
  uploadStarted(): void {
    this.#uploads += 1;
  }

  uploadEnded(): void {
    this.#uploads -= 1;
    this.changed();
  }

  /** Counts a request as in flight until the returned function is called. */
  begin(): () => void {
    this.#requests += 1;
    return () => {
      this.#requests -= 1;
      this.changed();
    };
  }

  /** Counts a stream until `source` closes, so that a drain waits for it. */
  countStream(source: Closing): void {
    this.#streams += 1;
    source.once("close", () => {
      this.#streams -= 1;
      this.changed();
    });
  }

  /** Wakes the waiters. */
  changed(): void {
    for (const check of this.#waiters) check();
  }

  /** Resolves when the condition holds, or after `withinMs`. */
  async until(condition: (activity: Activity) => boolean, withinMs: number): Promise<void> {
    if (condition(this)) return;
    await new Promise<void>((resolve) => {
      const done = (): void => {
        timer.cancel();
        this.#waiters.delete(check);
        resolve();
      };
      const check = (): void => {
        if (condition(this)) done();
      };
      const timer = this.#platform.timers.after(withinMs, done);
      this.#waiters.add(check);
    });
  }
}

interface Closing {
  once(event: "close", listener: () => void): unknown;
}
