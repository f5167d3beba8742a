// Limits how many jobs of one kind run at once. A namespace gets one slot at a time, so no tenant can take them all.

interface Waiter {
  readonly namespace: string;
  readonly start: () => void;
}

export class Slots {
  readonly #runningMax: number;
  readonly #running = new Set<string>();
  /** Each volume has at most one job of its own here, and the routes admit few. */
  readonly #waiting: Waiter[] = [];

  constructor(runningMax: number) {
    this.#runningMax = runningMax;
  }

  /** @throws the signal's reason, if it aborts before the job has begun */
  async run<T>(namespace: string, signal: AbortSignal, job: () => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    const turn = Promise.withResolvers<void>();
    const waiter = { namespace, start: () => (signal.removeEventListener("abort", leave), turn.resolve()) };
    const leave = (): void => {
      this.#waiting.splice(this.#waiting.indexOf(waiter), 1);
      turn.reject(signal.reason);
    };
    signal.addEventListener("abort", leave, { once: true });
    this.#waiting.push(waiter);
    this.#admit();
    await turn.promise;
    try {
      return await job();
    } finally {
      this.#running.delete(namespace);
      this.#admit();
    }
  }

  #admit(): void {
    for (const waiter of [...this.#waiting]) {
      if (this.#running.size === this.#runningMax || this.#running.has(waiter.namespace)) continue;
      this.#waiting.splice(this.#waiting.indexOf(waiter), 1);
      this.#running.add(waiter.namespace);
      waiter.start();
    }
  }
}
