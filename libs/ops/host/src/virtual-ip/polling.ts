// The two kinds of probe of the virtual IP's election.
import type { IncomingMessage } from "node:http";
import type { Agent, AgentOptions, RequestOptions } from "node:https";
import { text } from "node:stream/consumers";
import type { Platform } from "@triarch/platform";

/** Time is counted in ticks, so that a pause of this process is not blamed on another one. */
const realTickMs = 100;
/** Each server, and this one's API server, is polled this often. */
export const pollTicks = 2;
const requestTimeoutMs = 5_000;
const requestsPerTlsRead = 1_000 / (pollTicks * realTickMs);

export function tickMsOn({ tickScale }: Platform): number {
  return realTickMs * tickScale;
}

export interface PollResponse {
  readonly statusCode: number;
  readonly body: string;
}

export type IdentityCheck = NonNullable<AgentOptions["checkServerIdentity"]>;

/** Repeats one GET on a connection that stays open, one request at a time. */
export class Poller {
  readonly #platform: Platform;
  readonly #url: string;
  readonly #tls: () => Promise<RequestOptions>;
  readonly #agent: Agent;
  #options: RequestOptions | undefined;
  #requests = 0;
  #inFlight: AbortController | undefined;

  /**
   * @param checkServerIdentity belongs to the agent, because Node closes the connection of a request that has its own
   * @param tls is called again after a failure and each second, so that a connection is replaced before its CA is retired
   */
  constructor(platform: Platform, url: string, checkServerIdentity: IdentityCheck, tls: () => Promise<RequestOptions>) {
    this.#platform = platform;
    this.#agent = platform.network.createHttpsAgent({ keepAlive: true, maxCachedSessions: 0, checkServerIdentity });
    this.#url = url;
    this.#tls = tls;
  }

  /** Does nothing while a request is in flight. @param onResult gets undefined for a failed connection */
  poll(onResult: (response: PollResponse | undefined) => void): void {
    if (this.#inFlight !== undefined) return;
    const request = new AbortController();
    const timer = this.#platform.timers.after(requestTimeoutMs, () => request.abort()).unref();
    this.#inFlight = request;
    void this.#send(request.signal)
      .catch(() => undefined)
      .then((response) => {
        timer.cancel();
        if (this.#inFlight !== request) return;
        this.#inFlight = undefined;
        if (response?.statusCode !== 200) this.#options = undefined;
        onResult(response);
      });
  }

  /** Discards the request in flight and closes the connection. */
  reset(): void {
    this.#inFlight?.abort();
    this.#inFlight = undefined;
    this.#agent.destroy();
  }

  async #send(signal: AbortSignal): Promise<PollResponse> {
    if (this.#requests++ % requestsPerTlsRead === 0) this.#options = undefined;
    this.#options ??= await this.#tls();
    const options = { ...this.#options, agent: this.#agent, allowPartialTrustChain: true, signal };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      this.#platform.network.request(this.#url, options, resolve).on("error", reject).end();
    });
    return { statusCode: response.statusCode ?? 0, body: await text(response) };
  }
}
