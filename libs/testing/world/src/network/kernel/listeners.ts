// The listening sockets of one machine. The kernel completes handshakes for them, whether or not their task runs.
import type { Rng } from "@triarch/base";
import type { Task } from "../../time/task.ts";
import { wildcard, type IpAddress, type SocketAddress } from "./addresses.ts";
import type { Endpoint } from "./endpoint.ts";

/** Node's default. Further connection attempts are dropped. */
const backlogMax = 511;
const ephemeralPorts = { first: 32_768, last: 60_999 };

export class Listener {
  readonly address: SocketAddress;
  readonly reusePort: boolean;
  readonly #task: Task;
  readonly #onAccept: (endpoint: Endpoint) => void;
  readonly #backlog = new Set<Endpoint>();

  constructor(address: SocketAddress, reusePort: boolean, task: Task, onAccept: (endpoint: Endpoint) => void) {
    this.address = address;
    this.reusePort = reusePort;
    this.#task = task;
    this.#onAccept = onAccept;
  }

  get isFull(): boolean {
    return this.#backlog.size >= backlogMax;
  }

  enqueue(endpoint: Endpoint, delayMs: number): void {
    this.#backlog.add(endpoint);
    this.#task.after(delayMs, () => {
      if (this.#backlog.delete(endpoint)) this.#onAccept(endpoint);
    });
  }

  resetBacklog(): void {
    for (const endpoint of this.#backlog) endpoint.reset();
    this.#backlog.clear();
  }
}

export class ListenerTable {
  readonly #listeners = new Set<Listener>();
  /** The paths whose socket file exists. It outlives a process that did not close its listener. */
  readonly #socketFiles = new Set<string>();
  #lastPort = ephemeralPorts.last;

  isInUse(address: SocketAddress, reusePort: boolean): boolean {
    const overlapping = this.#select(
      address,
      (bound, { host }) => [host, wildcard].includes(bound) || host === wildcard,
    );
    return overlapping.some((listener) => !reusePort || !listener.reusePort);
  }

  add(listener: Listener): void {
    this.#listeners.add(listener);
    if ("path" in listener.address) this.#socketFiles.add(listener.address.path);
  }

  remove(listener: Listener): void {
    this.#listeners.delete(listener);
    listener.resetBacklog();
  }

  hasSocketFile(path: string): boolean {
    return this.#socketFiles.has(path);
  }

  unlinkSocketFile(path: string): void {
    this.#socketFiles.delete(path);
  }

  /** A listener on the exact address takes precedence over one on the wildcard address. */
  find(address: SocketAddress, rng: Rng): Listener | undefined {
    const exact = this.#select(address, (bound, { host }) => bound === host);
    const candidates = exact.length > 0 ? exact : this.#select(address, (bound) => bound === wildcard);
    return candidates[candidates.length > 1 ? rng.int(candidates.length) : 0];
  }

  ephemeralPort(): number {
    do {
      this.#lastPort = this.#lastPort === ephemeralPorts.last ? ephemeralPorts.first : this.#lastPort + 1;
    } while (this.isInUse({ host: wildcard, port: this.#lastPort }, false));
    return this.#lastPort;
  }

  clear(): void {
    for (const listener of this.#listeners) this.remove(listener);
  }

  #select(address: SocketAddress, matchesHost: (bound: string, address: IpAddress) => boolean): Listener[] {
    return [...this.#listeners].filter(({ address: bound }) =>
      "path" in address
        ? "path" in bound && bound.path === address.path
        : "port" in bound && bound.port === address.port && matchesHost(bound.host, address),
    );
  }
}
