// Holds requests until their pool can take them. undici's own queue cannot drop an aborted request, and it opens a
// connection for every request of a burst, although on a busy server a handshake costs more than the wait.
import { Pool, type Dispatcher } from "undici";
import type { Exchange } from "./exchange.ts";

/** TLS handshakes in progress per pool. */
const connectingMax = 4;

/** The queue is bounded by its callers: a request leaves it when it is aborted, at its deadline at the latest. */
export class RequestQueue {
  readonly pool: Dispatcher;
  readonly #connectionsMax: number;
  readonly #waiting = new Map<Exchange, Dispatcher.DispatchOptions>();
  /** The requests that were passed to the pool, and how many of them have a connection. */
  #dispatched = 0;
  #started = 0;
  #scheduled = false;

  constructor(pool: Dispatcher, connectionsMax: number) {
    this.pool = pool;
    this.#connectionsMax = connectionsMax;
  }

  add(exchange: Exchange, options: Dispatcher.DispatchOptions): void {
    if (this.#waiting.size === 0 && this.#hasRoom()) return this.#dispatch(exchange, options);
    this.#waiting.set(exchange, options);
    exchange.response.catch(() => this.#waiting.delete(exchange));
  }

  /** Passes every waiting request to the pool, which is about to close. */
  flush(): void {
    this.#drain(() => true);
  }

  #hasRoom(): boolean {
    if (this.#dispatched >= this.#connectionsMax) return false;
    if (this.#dispatched < this.#started + connectingMax) return true;
    return this.pool instanceof Pool && this.#dispatched < this.pool.stats.connected + connectingMax;
  }

  #dispatch(exchange: Exchange, options: Dispatcher.DispatchOptions): void {
    this.#dispatched += 1;
    exchange.observer = {
      started: () => {
        this.#started += 1;
        this.#drainSoon();
      },
      ended: () => {
        this.#dispatched -= 1;
        if (exchange.sent) this.#started -= 1;
        this.#drainSoon();
      },
    };
    this.pool.dispatch(options, exchange);
  }

  /** This is deferred, because the pool has not yet marked the connection as free. */
  #drainSoon(): void {
    if (this.#scheduled || this.#waiting.size === 0) return;
    this.#scheduled = true;
    setImmediate(() => {
      this.#scheduled = false;
      this.#drain(() => this.#hasRoom());
    });
  }

  #drain(hasRoom: () => boolean): void {
    for (const [exchange, options] of this.#waiting) {
      if (!hasRoom()) return;
      this.#waiting.delete(exchange);
      if (!exchange.aborted) this.#dispatch(exchange, options);
    }
  }
}
