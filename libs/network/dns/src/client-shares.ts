// Divides a server among its clients by address, so that one pod's queries delay only its own.

/** A bound on work in flight. A client gets a place while it holds fewer than are free, so it never takes them all. */
export class ClientShares {
  readonly #placesMax: number;
  readonly #held = new Map<string, number>();
  #total = 0;

  constructor(placesMax: number) {
    this.#placesMax = placesMax;
  }

  /** @returns undefined if the client has its share */
  run<T>(client: string, task: () => Promise<T>): Promise<T> | undefined {
    const held = this.#held.get(client) ?? 0;
    // The second half is kept for clients with a few places, so that several pods together do not take them all either.
    const free = (held < assuredPlaces ? this.#placesMax : this.#placesMax / 2) - this.#total;
    if (held >= free) return undefined;
    this.#count(client, 1);
    return task().finally(() => this.#count(client, -1));
  }

  #count(client: string, change: number): void {
    const held = (this.#held.get(client) ?? 0) + change;
    if (held === 0) this.#held.delete(client);
    else this.#held.set(client, held);
    this.#total += change;
  }
}

/** A lookup sends two queries at once. */
const assuredPlaces = 4;

/** A turn of the event loop costs a system call, which is a large part of a query. */
const queriesPerTurn = 4;

/** Lets a few queries of each client run in a turn of the event loop. The callers bound how many wait. */
export class ClientTurns {
  readonly #waiting = new Map<string, (() => void)[]>();

  next(client: string): Promise<void> {
    if (this.#waiting.size === 0) setImmediate(() => this.#round());
    const queue = this.#waiting.get(client) ?? [];
    this.#waiting.set(client, queue);
    return new Promise((resolve) => queue.push(resolve));
  }

  #round(): void {
    for (let count = 0; count < queriesPerTurn; count++) {
      for (const [client, queue] of this.#waiting) {
        queue.shift()?.();
        if (queue.length === 0) this.#waiting.delete(client);
      }
    }
    if (this.#waiting.size > 0) setImmediate(() => this.#round());
  }
}
