// The two kinds of probe of the virtual IP's election.
import type { ClientRequest } from "node:http";
import type { Agent, AgentOptions, RequestOptions } from "node:https";
import type { Platform, PlatformTimer } from "@triarch/platform";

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

interface Poll {
  readonly timer: PlatformTimer;
  request?: ClientRequest;
}

/** Repeats one GET on a connection that stays open, one request at a time. */
export class Poller {
  readonly #platform: Platform;
  readonly #url: string;
  readonly #tls: () => Promise<RequestOptions>;
  readonly #agent: Agent;
  #options: RequestOptions | undefined;
  #requests = 0;
  #inFlight: Poll | undefined;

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
    const finish = (response?: PollResponse): void => {
      if (this.#inFlight !== poll) return;
      if (response === undefined) poll.request?.destroy();
      poll.timer.cancel();
      this.#inFlight = undefined;
      if (response?.statusCode !== 200) this.#options = undefined;
      onResult(response);
    };
    const poll: Poll = { timer: this.#platform.timers.after(requestTimeoutMs, () => finish()).unref() };
    this.#inFlight = poll;
    void this.#send(poll).then(finish, () => finish());
  }

  /** Discards the request in flight and closes the connection. */
  reset(): void {
    this.#inFlight?.timer.cancel();
    this.#inFlight?.request?.destroy();
    this.#inFlight = undefined;
    this.#agent.destroy();
  }

  /** Polls are most of an idle supervisor's work, so they use plain events instead of a signal and an iterator. */
  async #send(poll: Poll): Promise<PollResponse | undefined> {
    if (this.#requests++ % requestsPerTlsRead === 0) this.#options = undefined;
    const options = (this.#options ??= { ...(await this.#tls()), agent: this.#agent, allowPartialTrustChain: true });
    if (this.#inFlight !== poll) return undefined;
    return new Promise((resolve, reject) => {
      poll.request = this.#platform.network.request(this.#url, options, (response) => {
        const chunks: Buffer[] = [];
        response.on("data", (chunk: Buffer) => chunks.push(chunk)).on("error", reject);
        response.on("end", () =>
          resolve({ statusCode: response.statusCode ?? 0, body: Buffer.concat(chunks).toString() }),
        );
      });
      poll.request.on("error", reject).end();
    });
  }
}
