// The two kinds of probe of the virtual IP's election.
import type { ClientRequest, IncomingMessage } from "node:http";
import type { Agent, AgentOptions } from "node:https";
import type { Platform, PlatformTimer } from "@triarch/platform";

/** Time is counted in ticks, so that a pause of this process is not blamed on another one. */
const realTickMs = 100;
/** Each server, and this one's API server, is polled this often unless it streams. A server streams its report as often. */
export const pollTicks = 2;
const silenceMsMax = 5_000;
const pollsPerTlsRead = 1_000 / (pollTicks * realTickMs);
/** A longer body, or line of a stream, fails the request. */
const lengthMax = 64 * 1024;

export function tickMsOn({ tickScale }: Platform): number {
  return realTickMs * tickScale;
}

export interface PollResponse {
  readonly statusCode: number;
  readonly body: string;
}

interface PollTls {
  readonly ca: string;
  readonly cert?: string;
  readonly key?: string;
}

export interface PollerOptions {
  readonly url: string;
  /** A response of this type stays open, and each of its lines counts as a response. */
  readonly streamType: string;
  readonly checkServerIdentity: NonNullable<AgentOptions["checkServerIdentity"]>;
  /** It is also called each second during a stream, so that a connection is replaced before its CA is retired. */
  readonly tls: () => Promise<PollTls>;
  /** Gets undefined for a failed connection. */
  readonly onResponse: (response: PollResponse | undefined) => void;
  /** An end is no failure by itself. The next poll finds its cause. */
  readonly onStream?: (event: "opened" | "ended") => void;
}

interface Poll {
  readonly timer: PlatformTimer;
  request?: ClientRequest;
  /** Set once the response has turned out to be a stream. */
  streamTls?: PollTls;
}

/** Repeats one GET on a connection that stays open, one request at a time. A server that can responds with a stream. */
export class Poller {
  readonly #platform: Platform;
  readonly #options: PollerOptions;
  readonly #agent: Agent;
  #polls = 0;
  #inFlight: Poll | undefined;

  constructor(platform: Platform, options: PollerOptions) {
    this.#platform = platform;
    this.#options = options;
    // The check belongs to the agent, because Node closes the connection of a request that has its own.
    const { checkServerIdentity } = options;
    this.#agent = platform.network.createHttpsAgent({ keepAlive: true, maxCachedSessions: 0, checkServerIdentity });
  }

  /** Sends nothing while a request is in flight or a stream is open. */
  poll(): void {
    if (this.#inFlight !== undefined) {
      if (++this.#polls % pollsPerTlsRead === 0) void this.#endOutdatedStream(this.#inFlight);
      return;
    }
    const poll: Poll = { timer: this.#platform.timers.after(silenceMsMax, () => this.#finish(poll)).unref() };
    this.#inFlight = poll;
    this.#send(poll).catch(() => this.#finish(poll));
  }

  /** Discards the request in flight and closes the connection. */
  reset(): void {
    this.#inFlight?.timer.cancel();
    this.#inFlight?.request?.destroy();
    this.#inFlight = undefined;
    this.#agent.destroy();
  }

  async #send(poll: Poll): Promise<void> {
    const { url, streamType, onStream } = this.#options;
    const tls = await this.#options.tls();
    if (this.#inFlight !== poll) return;
    const options = { ...tls, agent: this.#agent, allowPartialTrustChain: true, headers: { accept: streamType } };
    poll.request = this.#platform.network.request(url, options, (response) => {
      if (response.statusCode === 200 && response.headers["content-type"] === streamType) {
        poll.streamTls = tls;
        onStream?.("opened");
      }
      this.#read(poll, response);
    });
    poll.request.on("error", () => this.#finish(poll)).end();
  }

  #read(poll: Poll, response: IncomingMessage): void {
    const { statusCode = 0 } = response;
    let text = "";
    response.setEncoding("utf8").on("data", (chunk: string) => {
      text += chunk;
      if (poll.streamTls !== undefined && this.#inFlight === poll && chunk.includes("\n")) {
        const lines = text.split("\n");
        text = lines.pop() ?? "";
        poll.timer.refresh();
        // Of lines that were held up, only the last is current.
        this.#options.onResponse({ statusCode, body: lines.pop() ?? "" });
      }
      if (text.length > lengthMax) this.#finish(poll);
    });
    response.on("error", () => this.#finish(poll)).on("end", () => this.#finish(poll, { statusCode, body: text }));
  }

  async #endOutdatedStream(poll: Poll): Promise<void> {
    const used = poll.streamTls;
    if (used === undefined) return;
    const { ca, cert, key } = await this.#options.tls().catch(() => used);
    if (ca !== used.ca || cert !== used.cert || key !== used.key) this.#finish(poll);
  }

  #finish(poll: Poll, response?: PollResponse): void {
    if (this.#inFlight !== poll) return;
    this.#inFlight = undefined;
    poll.timer.cancel();
    if (response === undefined) poll.request?.destroy();
    if (poll.streamTls === undefined) this.#options.onResponse(response);
    else this.#options.onStream?.("ended");
  }
}
