// Shares a port's connections among source addresses. One source may use the whole port while no other needs it, which
// a balancer or a NAT gateway does. Once the port is full, a newcomer displaces a connection of the largest source.
import type { Server } from "node:net";

/** The part of a socket that the budget uses. */
export interface Connection {
  readonly remoteAddress?: string | undefined;
  destroy(): unknown;
  once(event: "close", listener: () => void): unknown;
}

/**
 * Invariants:
 * 1. At most `connectionsMax` admitted connections are open.
 * 2. A connection is rejected only if no source holds at least two more than the connection's own source.
 */
export class ConnectionBudget {
  readonly #connectionsMax: number;
  /** Each source's connections, oldest first. */
  readonly #bySource = new Map<string, Connection[]>();
  #size = 0;

  constructor(connectionsMax: number) {
    this.#connectionsMax = connectionsMax;
  }

  get size(): number {
    return this.#size;
  }

  /**
   * Counts the connection until it closes. On a full port the largest source loses its newest connection, because the
   * oldest ones are the likeliest to carry watches.
   *
   * @returns false if the connection was rejected, and therefore destroyed
   * Cost: O(1), or O(sources) on a full port.
   */
  admit(connection: Connection): boolean {
    const source = sourceOf(connection);
    const own = this.#bySource.get(source) ?? [];
    if (this.#size >= this.#connectionsMax && !this.#displaceFor(own.length)) {
      connection.destroy();
      return false;
    }
    own.push(connection);
    this.#bySource.set(source, own);
    this.#size += 1;
    connection.once("close", () => this.#release(source, connection));
    return true;
  }

  #displaceFor(ownCount: number): boolean {
    let largest: readonly [string, readonly Connection[]] = ["", []];
    for (const entry of this.#bySource) {
      if (entry[1].length > largest[1].length) largest = entry;
    }
    const [source, connections] = largest;
    const newest = connections.at(-1);
    if (newest === undefined || connections.length < ownCount + 2) return false; // I2
    this.#release(source, newest);
    newest.destroy();
    return true;
  }

  #release(source: string, connection: Connection): void {
    const connections = this.#bySource.get(source) ?? [];
    const offset = connections.lastIndexOf(connection);
    if (offset === -1) return;
    connections.splice(offset, 1);
    if (connections.length === 0) this.#bySource.delete(source);
    this.#size -= 1;
  }
}

/** Use this instead of `server.maxConnections`. The server's own listeners never see a rejected connection. */
export function limitConnections(server: Server, connectionsMax: number): ConnectionBudget {
  const budget = new ConnectionBudget(connectionsMax);
  const emit = server.emit.bind(server) as (event: string | symbol, ...args: unknown[]) => boolean;
  server.emit = (event: string | symbol, ...args: unknown[]): boolean => {
    if (event === "connection" && !budget.admit(args[0] as Connection)) return true;
    return emit(event, ...args);
  };
  return budget;
}

/** A dual-stack listener reports an IPv4 client as `::ffff:a.b.c.d`. */
function sourceOf({ remoteAddress = "" }: Connection): string {
  return remoteAddress.replace(/^::ffff:(?=\d+\.)/, "");
}
