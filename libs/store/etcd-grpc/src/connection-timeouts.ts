// Closes connections that hold a slot of the port without making requests, and responses that are not read.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { ServerHttp2Session } from "node:http2";
import type { Socket } from "node:net";
import { StalledReaders } from "@triarch/listener";
import type { PortLimits } from "./port-limits.ts";

/** Expires after `timeoutMs` without a request in flight. */
class IdleTimer {
  readonly #timer: NodeJS.Timeout;
  #requests = 0;

  constructor(timeoutMs: number, onIdle: () => void) {
    this.#timer = setTimeout(() => {
      if (this.#requests === 0) onIdle();
    }, timeoutMs).unref();
  }

  begin(): void {
    this.#requests += 1;
  }

  readonly end = (): void => {
    this.#requests -= 1;
    if (this.#requests === 0) this.#timer.refresh();
  };

  readonly cancel = (): void => clearTimeout(this.#timer);
}

export class ConnectionTimeouts {
  readonly #limits: PortLimits;
  readonly #stalledReaders: StalledReaders;
  readonly #http1 = new WeakMap<Socket, IdleTimer>();

  constructor(limits: PortLimits) {
    this.#limits = limits;
    this.#stalledReaders = new StalledReaders(limits.responseStallTimeoutMs);
  }

  /** Each request head must be complete in time. @returns cancels this, for a socket that turns out to be HTTP/2 */
  watchSocket(socket: Socket): () => void {
    const idle = new IdleTimer(this.#limits.handshakeTimeoutMs, () => socket.destroy());
    this.#http1.set(socket, idle);
    socket.once("close", idle.cancel);
    return idle.cancel;
  }

  watchRequest(request: IncomingMessage, response: ServerResponse): void {
    this.#stalledReaders.watch(request.socket);
    const idle = this.#http1.get(request.socket);
    if (idle === undefined) return;
    idle.begin();
    response.once("close", idle.end);
  }

  watchSession(session: ServerHttp2Session): void {
    const preface = setTimeout(() => session.destroy(), this.#limits.handshakeTimeoutMs).unref();
    const idle = new IdleTimer(this.#limits.idleTimeoutMs, () => session.destroy());
    session.once("remoteSettings", () => clearTimeout(preface));
    session.on("stream", (stream) => {
      this.#stalledReaders.watch(stream);
      idle.begin();
      stream.on("close", idle.end);
    });
    session.once("close", () => {
      clearTimeout(preface);
      idle.cancel();
    });
  }
}
