// What is going on in the server, so that a stop can wait for it: requests, streams, and bodies that are on their way.

export class Activity {
  /** Whose body is on its way. */
  readonly #arriving = new Set<object>();
  readonly #waiters = new Set<() => void>();
  #requests = 0;
  #streams = 0;

  get arriving(): number {
    return this.#arriving.size;
  }

  get requests(): number {
    return this.#requests;
  }

  get streams(): number {
    return this.#streams;
  }

  /** Running from its head on: a stop waits for the rest of it. */
  arrives(request: object, response: Closing): void {
    this.#arriving.add(request);
    response.once("close", () => {
      if (this.#arriving.delete(request)) this.changed();
    });
  }

  arrived(request: object): void {
    this.#arriving.delete(request);
  }

  /** A request is being answered, until the function that this gives is called. */
  begin(): () => void {
    this.#requests += 1;
    return () => {
      this.#requests -= 1;
      this.changed();
    };
  }

  /** Counted until the connection's part is over, so that a drain waits for it. */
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

  /** Resolves once it is so, or after `withinMs`. */
  async until(isSo: (activity: Activity) => boolean, withinMs: number): Promise<void> {
    if (isSo(this)) return;
    await new Promise<void>((resolve) => {
      const done = (): void => {
        clearTimeout(timer);
        this.#waiters.delete(check);
        resolve();
      };
      const check = (): void => {
        if (isSo(this)) done();
      };
      const timer = setTimeout(done, withinMs);
      this.#waiters.add(check);
    });
  }
}

interface Closing {
  once(event: "close", listener: () => void): unknown;
}
