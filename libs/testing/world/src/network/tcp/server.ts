// Makes one of Node's own servers listen on the simulated network. The methods that would use a handle are replaced
// on the instance, and the protocol's listeners stay Node's.
import type { AddressInfo, ListenOptions, Server } from "node:net";
import { codedError, lookupError, systemError } from "../errors.ts";
import type { Host } from "../host.ts";
import { errorTarget, resolveHost, wildcard, type SocketAddress } from "../kernel/addresses.ts";
import type { Endpoint } from "../kernel/endpoint.ts";
import { Listener } from "../kernel/listeners.ts";
import { TcpSocket, type SocketOptions } from "./socket.ts";

/** @param onClose closes the connections that the protocol's `close()` does not wait for */
export function attachServer<S extends Server>(host: Host, server: S, options: SocketOptions, onClose?: () => void): S {
  const binding = new ServerBinding(host, server, options);
  Object.defineProperty(server, "listening", { get: () => binding.address() !== null });
  return Object.assign(server, {
    address: () => binding.address(),
    listen(...args: unknown[]) {
      const onListening = args.at(-1);
      if (typeof onListening === "function") server.once("listening", () => void onListening.call(server));
      if (!host.task.hasEnded) binding.listen(listenOptionsOf(args));
      return server;
    },
    close(onClosed?: (error?: Error) => void) {
      if (host.task.hasEnded) return server;
      binding.close(onClosed);
      onClose?.();
      return server;
    },
    getConnections(callback: (error: null, count: number) => void) {
      process.nextTick(callback, null, binding.connectionCount);
      return server;
    },
  });
}

function listenOptionsOf([first, second]: readonly unknown[]): ListenOptions {
  if (typeof first === "object" && first !== null) return first;
  if (typeof first === "string" && Number.isNaN(Number(first))) return { path: first };
  return { port: typeof first === "function" ? 0 : Number(first ?? 0), host: typeof second === "string" ? second : "" };
}

class ServerBinding {
  connectionCount = 0;
  readonly #host: Host;
  readonly #server: Server;
  readonly #options: SocketOptions;
  #bound: { readonly address: SocketAddress; readonly unbind: () => void } | undefined;

  constructor(host: Host, server: Server, { allowHalfOpen, pauseOnConnect, ...options }: SocketOptions) {
    this.#host = host;
    this.#server = server;
    const { keepAlive, keepAliveInitialDelay } = options;
    this.#options = { allowHalfOpen, pauseOnConnect, keepAlive, keepAliveInitialDelay };
  }

  address(): AddressInfo | string | null {
    const address = this.#bound?.address;
    if (address === undefined) return null;
    return "path" in address ? address.path : { address: address.host, family: "IPv4", port: address.port };
  }

  listen(options: ListenOptions): void {
    if (this.#bound !== undefined) {
      throw codedError("ERR_SERVER_ALREADY_LISTEN", "Listen method has been called more than once without closing.");
    }
    try {
      this.#bind(this.#addressOf(options), options.reusePort === true);
    } catch (error) {
      return this.#emitSoon("error", error);
    }
    process.nextTick(() => this.#bound === undefined || this.#emit("listening"));
    if (options.signal?.aborted === true) this.#server.close();
    else options.signal?.addEventListener("abort", () => this.#server.close(), { once: true });
  }

  close(onClosed: ((error?: Error) => void) | undefined): void {
    const bound = this.#bound;
    if (onClosed !== undefined) {
      this.#server.once("close", () =>
        bound === undefined ? onClosed(codedError("ERR_SERVER_NOT_RUNNING", "Server is not running.")) : onClosed(),
      );
    }
    this.#bound = undefined;
    bound?.unbind();
    this.#closeIfDrained();
  }

  #addressOf({ path, host: name, port }: ListenOptions): SocketAddress {
    if (path !== undefined) return { path };
    const { stack } = this.#host;
    const host = resolveHost(name || wildcard);
    if (host === undefined) throw lookupError(name ?? "");
    const address = { host, port: Number(port) || stack.listeners.ephemeralPort() };
    if (host !== wildcard && !stack.isLocal(host)) throw systemError("listen", "EADDRNOTAVAIL", errorTarget(address));
    return address;
  }

  #bind(address: SocketAddress, reusePort: boolean): void {
    const { stack, task, onUnixBind } = this.#host;
    if (stack.listeners.isInUse(address, reusePort)) throw systemError("listen", "EADDRINUSE", errorTarget(address));
    const removeFile = "path" in address ? onUnixBind?.(address.path) : undefined;
    const listener = new Listener(address, reusePort, task, (endpoint) => this.#accept(endpoint));
    stack.listeners.add(listener);
    const withdrawCleanUp = task.onEnd(() => stack.listeners.remove(listener));
    const unbind = (): void => {
      withdrawCleanUp();
      stack.listeners.remove(listener);
      if ("path" in address) stack.listeners.unlinkSocketFile(address.path);
      if (typeof removeFile === "function") removeFile();
    };
    this.#bound = { address, unbind };
  }

  #accept(endpoint: Endpoint): void {
    if (this.connectionCount >= this.#server.maxConnections) {
      endpoint.close();
      return this.#emit("drop");
    }
    const socket = new TcpSocket(this.#host.task, endpoint, this.#options);
    this.connectionCount++;
    socket.once("close", () => {
      this.connectionCount--;
      this.#closeIfDrained();
    });
    this.#emit("connection", socket);
  }

  #closeIfDrained(): void {
    if (this.#bound === undefined && this.connectionCount === 0) this.#emitSoon("close");
  }

  #emitSoon(event: string, ...args: unknown[]): void {
    process.nextTick(() => this.#emit(event, ...args));
  }

  #emit(event: string, ...args: unknown[]): void {
    if (!this.#host.task.hasEnded) this.#server.emit(event, ...args);
  }
}
