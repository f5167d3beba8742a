// Knows when an API server and its clients, all in this thread, have nothing left to do but wait for timers.
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { KubeClient } from "@triarch/client";
import { systemPlatform, type Platform } from "@triarch/platform";
import { intercept } from "./intercept.ts";

export class Traffic {
  readonly #requests = new Set<Promise<unknown>>();
  /** The responses that may not have begun. That of a watch stays open afterwards. */
  readonly #responses = new Set<ServerResponse>();
  readonly #dialed = new Set<Socket>();
  /** By the client's port. */
  readonly #accepted = new Map<number | undefined, Socket>();

  /** For the server and the clients. It supports plain HTTP only. */
  readonly network: Platform["network"] = {
    ...systemPlatform.network,
    createServer: (options, onConnection) =>
      systemPlatform.network.createServer(options, (socket) => {
        this.#accepted.set(socket.remotePort, socket);
        onConnection(socket);
      }),
    createHttpServer: (options, onRequest) =>
      systemPlatform.network.createHttpServer(options, (request, response) => {
        this.#responses.add(response);
        onRequest(request, response);
      }),
    dispatcherOptions: (options) => ({
      ...options,
      connect: ({ hostname, port }, done) => {
        const socket = systemPlatform.network.connect({ host: hostname, port: Number(port), noDelay: true });
        this.#dialed.add(socket);
        const onError = (error: Error): void => done(error, null);
        socket.once("error", onError).once("close", () => this.#dialed.delete(socket));
        socket.once("connect", () => done(null, socket.off("error", onError)));
      },
    }),
  };

  /** The requests of the returned client count as in flight, also between their attempts. */
  observe(client: KubeClient): KubeClient {
    return intercept(client, (send) => {
      const request = send().finally(() => this.#requests.delete(request));
      this.#requests.add(request);
      return request;
    });
  }

  /**
   * Resolves when no request is in flight, every watch event has been delivered, and no work waits for a turn.
   * One call at a time: two would take each other's turns for work.
   */
  async settled(): Promise<void> {
    do {
      await Promise.allSettled(this.#requests);
      await nextTurn();
    } while (!this.#isIdle());
  }

  #isIdle(): boolean {
    for (const response of this.#responses) {
      if (response.headersSent || response.destroyed) this.#responses.delete(response);
    }
    return (
      this.#requests.size === 0 &&
      this.#responses.size === 0 &&
      this.#dialed.values().every((socket) => this.#isDelivered(socket)) &&
      !process.getActiveResourcesInfo().includes("Immediate")
    );
  }

  #isDelivered(client: Socket): boolean {
    // A client leaves data in its socket only while the consumer of a watch is held up, which may be by a timer.
    if (client.readableLength > 0) return true;
    const server = this.#accepted.get(client.localPort);
    if (client.connecting || server === undefined || server.destroyed) return false;
    return server.bytesRead === client.bytesWritten && client.bytesRead === server.bytesWritten;
  }
}
