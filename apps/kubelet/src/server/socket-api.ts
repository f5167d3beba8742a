// A gRPC service for programs on the node, whose socket is restored if another program removes it.
import { dirname } from "node:path";
import { type GrpcServer, type Handler, serveGrpc } from "@triarch/grpc";
import type { Platform } from "@triarch/platform";

export class SocketApi {
  readonly #platform: Platform;
  readonly #socket: string;
  readonly #handlers: readonly Handler[];
  #server: GrpcServer | undefined;
  #isClosed = false;

  constructor(platform: Platform, socket: string, handlers: readonly Handler[]) {
    this.#platform = platform;
    this.#socket = socket;
    this.#handlers = handlers;
  }

  /** Listens, unless it does so already and its socket is still there. Calls must not overlap. */
  async listen(): Promise<void> {
    const { files } = this.#platform;
    const hasSocket = (await files.lstat(this.#socket).catch(() => undefined))?.isSocket() === true;
    if (this.#isClosed || (this.#server !== undefined && hasSocket)) return;
    await this.#server?.close();
    this.#server = undefined;
    await files.mkdir(dirname(this.#socket), { recursive: true, mode: 0o750 });
    this.#server = await serveGrpc(this.#socket, this.#handlers);
    if (this.#isClosed) await this.close();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#server?.close();
  }
}
