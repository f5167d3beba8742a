// UDP sockets to upstream servers. Opening and closing one costs more than the rest of a forwarded query, so a burst of
// queries shares them. A forger must still guess the port: a socket has one query at a time, and is soon replaced.
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIP } from "node:net";

export interface NameServer {
  readonly host: string;
  readonly port: number;
}

const lifetimeMs = 1_000;
export const queriesPerSocketMax = 32;
/** For one server. Further sockets are closed after their query. */
const idleSocketsMax = 64;

const idleByServer = new Map<string, Set<UpstreamSocket>>();

/**
 * Sends a query and waits for its response.
 * @param read returns undefined for a datagram that is not the response
 */
export async function sendDatagram<T>(
  server: NameServer,
  query: Buffer,
  read: (bytes: Buffer) => T | undefined,
  timeoutMs: number,
): Promise<T> {
  const key = `${server.host} ${server.port}`;
  const [idle] = idleByServer.get(key) ?? [];
  return (idle ?? new UpstreamSocket(key, server)).exchange(query, read, timeoutMs);
}

class UpstreamSocket {
  readonly #key: string;
  readonly #socket: Socket;
  readonly #connected: Promise<unknown>;
  readonly #expiry = setTimeout(() => this.#retire(), lifetimeMs).unref();
  #queriesLeft = queriesPerSocketMax;
  #waiting: { readonly receive: (bytes: Buffer) => void; readonly fail: (error: unknown) => void } | undefined;

  constructor(key: string, { host, port }: NameServer) {
    this.#key = key;
    this.#socket = createSocket(isIP(host) === 6 ? "udp6" : "udp4").unref();
    this.#socket.on("message", (bytes) => this.#waiting?.receive(bytes));
    this.#socket.on("error", (error) => (this.#waiting === undefined ? this.#retire() : this.#waiting.fail(error)));
    this.#connected = once(this.#socket, "connect");
    this.#socket.connect(port, host);
  }

  async exchange<T>(query: Buffer, read: (bytes: Buffer) => T | undefined, timeoutMs: number): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const timer = setTimeout(() => reject(new Error("the name server has not responded")), timeoutMs);
    const receive = (bytes: Buffer): void => {
      const response = read(bytes);
      if (response !== undefined) resolve(response);
    };
    this.#leaveIdle();
    this.#queriesLeft -= 1;
    this.#waiting = { receive, fail: reject };
    this.#connected.then(() => this.#socket.send(query)).catch(reject);
    try {
      return await promise;
    } catch (error) {
      this.#queriesLeft = 0;
      throw error;
    } finally {
      clearTimeout(timer);
      this.#waiting = undefined;
      this.#rest();
    }
  }

  #rest(): void {
    if (this.#queriesLeft <= 0 || idleByServer.get(this.#key)?.size === idleSocketsMax) this.#retire();
    else idleByServer.getOrInsertComputed(this.#key, () => new Set()).add(this);
  }

  /** A query in flight still gets its response. */
  #retire(): void {
    this.#queriesLeft = 0;
    if (this.#waiting !== undefined) return;
    clearTimeout(this.#expiry);
    this.#leaveIdle();
    this.#socket.close();
  }

  #leaveIdle(): void {
    const idle = idleByServer.get(this.#key);
    if (idle?.delete(this) === true && idle.size === 0) idleByServer.delete(this.#key);
  }
}
