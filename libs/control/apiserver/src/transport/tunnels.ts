// Manages a server's tunnels. Each starts as an ordinary request, whose response is an upgrade or a document. Tunnels
// are not drained: they cannot move to another server, so a stop closes them.
import type { IncomingMessage } from "node:http";
import { internalError, tooManyRequests } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { type TunnelEnd, tunnelsMax } from "../request/tunnel.ts";
import { statusResponse } from "../request/response.ts";
import { warningHeaders } from "./warnings.ts";
import { ClientSignal } from "./client-signal.ts";
import { markSwitched } from "./deadlines.ts";
import type { Handle } from "../request/raw-request.ts";
import { certificateOf } from "./peer.ts";
import { writeDocument, writeSwitching } from "./upgrades.ts";

export interface TunnelsOptions {
  readonly handle: Handle;
  readonly logger: Logger;
  /** Aborted when the server aborts its remaining requests. */
  readonly cut: AbortSignal;
  /** Default: `tunnelsMax`. */
  readonly openMax?: number;
}

export class Tunnels {
  readonly #platform: Platform;
  readonly #options: TunnelsOptions;
  #open = 0;

  constructor(platform: Platform, options: TunnelsOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  take(request: IncomingMessage, client: TunnelEnd): void {
    const { socket } = client;
    if (this.#open >= (this.#options.openMax ?? tunnelsMax)) {
      return writeDocument(socket, statusResponse(tooManyRequests("too many tunnels, please try again later")));
    }
    this.#open += 1;
    socket.once("close", () => (this.#open -= 1));
    this.#respond(request, client).catch((error: unknown) => {
      this.#options.logger.error({ url: request.url, error }, "a tunnel could not be opened");
      if (!socket.destroyed) writeDocument(socket, statusResponse(internalError("the tunnel could not be opened")));
    });
  }

  async #respond(request: IncomingMessage, client: TunnelEnd): Promise<void> {
    const { socket } = client;
    const { handle, cut, logger } = this.#options;
    const signal = new ClientSignal(socket, cut);
    const id = this.#platform.random.uuid();
    const { response, warnings } = await handle({
      id,
      method: request.method ?? "GET",
      url: request.url ?? "/",
      headers: request.headers,
      rawHeaders: request.rawHeaders,
      body: new Uint8Array(0),
      bodyStream: undefined,
      upgrade: request.headers.upgrade ?? "",
      certificate: certificateOf(request),
      remoteAddress: socket.remoteAddress,
      signal: () => signal.get(),
    });
    const headers = { "audit-id": id, ...(warnings.length === 0 ? {} : { warning: warningHeaders(warnings) }) };
    switch (response.kind) {
      case "document":
        return writeDocument(socket, { ...response, headers: { ...headers, ...response.headers } });
      case "upgrade":
        if (socket.destroyed) return response.abandon();
        markSwitched(socket);
        writeSwitching(socket, response);
        return response.run(client, cut);
      case "stream":
        logger.error({ url: request.url }, "the handler of a tunnel path returned a stream");
        socket.destroy();
    }
  }
}
