// Replaces undici's `Client`, whose keep-alive and response timeouts run on real timers. A `Pool` or an `Agent` creates
// one of these for each origin, and it manages all the HTTP/1.1 connections to that origin.
import { assert, assertDefined } from "@triarch/base";
import type { DispatcherOptions } from "@triarch/platform";
import { Client, Dispatcher, errors, type buildConnector } from "undici";
import type { Host } from "../host.ts";
import { BaseSocket } from "../tcp/base-socket.ts";
import { connectorOf } from "./connector.ts";
import { DispatchedRequest } from "./dispatched-request.ts";

export function dispatcherOptions(host: Host, options: DispatcherOptions): DispatcherOptions {
  return {
    ...options,
    factory: (origin) => new OriginDispatcher(host, new URL(origin), options),
    // A `Client` ignores the factory, and must not open a real socket.
    connect: (_target, callback) => callback(new Error("the simulated network needs a Pool or an Agent"), null),
  };
}

class OriginDispatcher extends Dispatcher {
  closed = false;
  destroyed = false;
  readonly #host: Host;
  readonly #origin: URL;
  readonly #options: DispatcherOptions;
  readonly #queue: DispatchedRequest[] = [];
  readonly #connector: buildConnector.connector;
  /** The requests that wait for a new connection of their own. */
  readonly #connecting = new Set<DispatchedRequest>();
  readonly #busy = new Map<BaseSocket, DispatchedRequest>();
  readonly #idle = new Set<BaseSocket>();
  readonly #drained = Promise.withResolvers<void>();

  constructor(host: Host, origin: URL, options: DispatcherOptions) {
    super();
    this.#host = host;
    this.#origin = origin;
    this.#options = options;
    this.#connector = connectorOf(host, options);
    defineStatistic(this, "connected", () => this.#busy.size + this.#idle.size);
    defineStatistic(this, "pending", () => this.#queue.length + this.#connecting.size);
    defineStatistic(this, "running", () => this.#busy.size);
    defineStatistic(this, "size", () => this.#queue.length + this.#activeCount);
  }

  override dispatch(options: Dispatcher.DispatchOptions, handler: Dispatcher.DispatchHandler): boolean {
    this.#queue.push(new DispatchedRequest(this.#origin, { ...this.#options, ...options }, handler));
    this.#advance();
    return true;
  }

  override close(onClosed?: () => void): Promise<void> {
    this.closed = true;
    this.#advance();
    return this.#drained.promise.then(onClosed);
  }

  override destroy(reason?: unknown): Promise<void> {
    if (this.#host.task.hasEnded) return this.#drained.promise;
    this.destroyed = true;
    const error = reason instanceof Error ? reason : new errors.ClientDestroyedError();
    for (const request of [...this.#queue.splice(0), ...this.#connecting, ...this.#busy.values()]) request.abort(error);
    this.#connecting.clear();
    for (const socket of this.#busy.keys()) socket.destroy();
    return this.close();
  }

  #advance(): void {
    if (this.#host.task.hasEnded) return;
    while (this.#queue.length > 0 && this.#activeCount < (this.#options.connections || Infinity)) {
      this.#assign(assertDefined(this.#queue.shift(), "the queue is not empty"));
    }
    if (!this.closed || this.#activeCount > 0) return;
    for (const socket of this.#idle) socket.destroy();
    this.#drained.resolve();
  }

  get #activeCount(): number {
    return this.#connecting.size + this.#busy.size;
  }

  #assign(request: DispatchedRequest): void {
    const idle = this.#idle.values().find((socket) => socket.writable && !socket.readableEnded);
    if (idle !== undefined) return this.#send(idle, request);
    const { host, hostname, protocol, port } = this.#origin;
    const { servername } = request;
    const onConnect = (error: Error | null, socket: unknown): void => {
      this.#connecting.delete(request);
      if (error === null) this.#adopt(socket, request);
      else request.abort(error);
      this.#advance();
    };
    this.#connecting.add(request);
    try {
      this.#connector({ host, hostname, protocol, port, ...(servername && { servername }) }, onConnect);
    } catch (error) {
      onConnect(error as Error, null);
    }
  }

  #adopt(socket: unknown, request: DispatchedRequest): void {
    assert(socket instanceof BaseSocket, "`connect` uses the simulated network");
    socket.on("error", (error: Error) => this.#busy.get(socket)?.abort(error));
    socket.on("timeout", () => this.#idle.has(socket) && socket.destroy());
    socket.once("close", () => this.#forget(socket));
    if (this.destroyed) socket.destroy();
    else this.#send(socket, request);
  }

  #send(socket: BaseSocket, request: DispatchedRequest): void {
    this.#idle.delete(socket);
    this.#busy.set(socket, request);
    request.send(socket, {
      onUpgrade: () => this.#forget(socket),
      onFree: (keepAliveMs) => {
        this.#busy.delete(socket);
        if (keepAliveMs <= 0) socket.destroy();
        else if (!socket.destroyed) this.#idle.add(socket.setTimeout(keepAliveMs));
        this.#advance();
      },
    });
  }

  #forget(socket: BaseSocket): void {
    this.#idle.delete(socket);
    this.#busy.delete(socket);
    this.#advance();
  }
}

/** `pool.stats` sums getters of the pool's clients, whose symbols undici does not export. */
function defineStatistic(dispatcher: Dispatcher, name: string, get: () => number): void {
  const symbol = Object.getOwnPropertySymbols(Client.prototype).find(({ description }) => description === name);
  Object.defineProperty(dispatcher, assertDefined(symbol, `undici's client counts "${name}"`), { get });
}
