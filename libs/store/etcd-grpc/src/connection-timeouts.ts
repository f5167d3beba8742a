// Closes connections that hold a slot of the port without making requests, and responses that are not read.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { ServerHttp2Session } from "node:http2";
import type { Socket } from "node:net";
import { StalledReaders } from "@triarch/net";
import type { Platform, PlatformTimer } from "@triarch/platform";
import type { PortLimits } from "./port-limits.ts";

/** Expires after `timeoutMs` without a request in flight. */
class IdleTimer {
  readonly #timer: PlatformTimer;
  #requests = 0;

  constructor(platform: Platform, timeoutMs: number, onIdle: () => void) {
    this.#timer = platform.timers
      .after(timeoutMs, () => {
        if (this.#requests === 0) onIdle();
      })
      .unref();
  }

  begin(): void {
    this.#requests += 1;
  }

  readonly end = (): void => {
    this.#requests -= 1;
    if (this.#requests === 0) this.#timer.refresh();
  };

  readonly cancel = (): void => this.#timer.cancel();
}

export class ConnectionTimeouts {
  readonly #platform: Platform;
  readonly #limits: PortLimits;
  readonly #stalledReaders: StalledReaders;
  readonly #http1 = new WeakMap<Socket, IdleTimer>();

  constructor(platform: Platform, limits: PortLimits) {
    this.#platform = platform;
    this.#limits = limits;
    this.#stalledReaders = new StalledReaders(limits.responseStallTimeoutMs, { platform });
  }

  /** Each request head must be complete in time. @returns cancels this, for a socket that turns out to be HTTP/2 */
  watchSocket(socket: Socket): () => void {
    const idle = new IdleTimer(this.#platform, this.#limits.handshakeTimeoutMs, () => socket.destroy());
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
    const preface = this.#platform.timers.after(this.#limits.handshakeTimeoutMs, () => session.destroy()).unref();
    const idle = new IdleTimer(this.#platform, this.#limits.idleTimeoutMs, () => session.destroy());
    session.once("remoteSettings", () => preface.cancel());
    session.on("stream", (stream) => {
      this.#stalledReaders.watch(stream);
      idle.begin();
      stream.on("close", idle.end);
    });
    session.once("close", () => {
      preface.cancel();
      idle.cancel();
    });
  }
}
