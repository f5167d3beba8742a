// Keeps a server's candidacy in step with the setting, and hands the address over before its API server stops.
import type { IncomingMessage, ServerResponse } from "node:http";
import { serialQueue } from "@triarch/base";
import { typedSettings } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { reportsContentType, type VirtualIpResponse } from "../peers/virtual-ip-probe.ts";
import type { Candidate } from "./candidate.ts";
import type { CurrentHost } from "./watches.ts";

export class VirtualIp {
  readonly #platform: Platform;
  readonly #host: CurrentHost;
  readonly #logger: Logger;
  readonly #inTurn = serialQueue();
  #candidate: Candidate | undefined;
  #isClosed = false;

  constructor(platform: Platform, host: CurrentHost, logger: Logger) {
    this.#platform = platform;
    this.#host = host;
    this.#logger = logger;
  }

  get response(): VirtualIpResponse {
    return this.#candidate?.response ?? {};
  }

  /** Serves GET /v1/virtual-ip for `jsonListener`. */
  serve({ headers }: IncomingMessage): VirtualIpResponse | ((response: ServerResponse) => void) {
    const streams = headers.accept === reportsContentType ? this.#candidate?.streams : undefined;
    return streams === undefined ? this.response : (response) => streams.subscribe(response);
  }

  /** To be called after the host's settings may have changed. */
  follow(): Promise<void> {
    return this.#inTurn(async () => {
      const { role, settings } = this.#host.spec;
      const address = role === "server" && !this.#isClosed ? typedSettings(settings).virtualIp : undefined;
      if (address === this.#candidate?.address) return;
      await this.#candidate?.withdraw();
      await this.#candidate?.close();
      this.#candidate = undefined;
      if (address === undefined) return;
      const { Candidate } = await import("./candidate.ts");
      this.#candidate = new Candidate(this.#platform, address, this.#host, this.#logger);
    });
  }

  /** Runs `stop` while this server does not hold the address, unless no other server can. */
  async whileWithdrawn(stop: () => Promise<void>): Promise<void> {
    await this.#inTurn(async () => this.#candidate?.withdraw());
    await stop().finally(() => this.#candidate?.resume());
  }

  /** Hands the address over. The supervisor's port must still be open. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.follow();
  }
}
