// Follows whether this server's API could serve at the virtual IP: it is ready, which includes a linearizable read
// through a quorum, and its certificate is valid for the address.
import { checkServerIdentity } from "node:tls";
import { heartbeatsContentType, heartbeatsParameter } from "@triarch/apimachinery";
import { readTls, type HostPaths } from "@triarch/host-files";
import type { Platform } from "@triarch/platform";
import { Poller, pollTicks, tickMsOn } from "./polling.ts";

/**
 * For how long a holder keeps the address, by the last result. A move resets every connection, so an election or a busy
 * machine must not cause one. After "ready", the API server has not responded again. After "ended", its heartbeats have
 * stopped, and no poll has found out why yet.
 */
const patienceMs = { ready: 5_000, ended: 5_000, unready: 2_500, unreachable: 500 } as const;
const freshMsMax = 1_000;

export class ApiWatch {
  readonly #platform: Platform;
  readonly #poller: Poller;
  readonly #onChange: () => void;
  #ticks = 0;
  #lastResult: keyof typeof patienceMs = "unreachable";
  #sinceReadyMs = Infinity;

  constructor(
    platform: Platform,
    address: string,
    own: { readonly apiUrl: string; readonly paths: HostPaths },
    onChange: () => void,
  ) {
    this.#platform = platform;
    this.#onChange = onChange;
    this.#poller = new Poller(platform, {
      url: `${own.apiUrl}/readyz?${heartbeatsParameter}`,
      streamType: heartbeatsContentType,
      checkServerIdentity: (_host, peer) => checkServerIdentity(address, peer),
      tls: async () => {
        const { caPem, certificatePem, keyPem } = await readTls(own.paths, "admin", { platform });
        return { ca: caPem, cert: certificatePem, key: keyPem };
      },
      onResponse: (response) => {
        if (response === undefined) this.#record("unreachable");
        else this.#record(response.statusCode === 200 ? "ready" : "unready");
      },
      onStream: (event) => this.#record(event === "opened" ? "ready" : "ended"),
    });
  }

  /** Enough to claim the address. */
  get isReady(): boolean {
    return this.#lastResult === "ready" && this.#sinceReadyMs < freshMsMax * this.#platform.tickScale;
  }

  /** Enough to keep it. */
  get wasReadyRecently(): boolean {
    return this.#sinceReadyMs < patienceMs[this.#lastResult] * this.#platform.tickScale;
  }

  tick(): void {
    this.#sinceReadyMs += tickMsOn(this.#platform);
    if (this.#ticks++ % pollTicks === 0) this.#poller.poll();
  }

  close(): void {
    this.#poller.reset();
  }

  #record(result: keyof typeof patienceMs): void {
    const wasReady = this.isReady;
    // Heartbeats are rarer than polls. That must not shorten the patience, which would have begun one poll ago.
    if (result === "ended" && wasReady)
      this.#sinceReadyMs = Math.min(this.#sinceReadyMs, pollTicks * tickMsOn(this.#platform));
    if (result === "ready") this.#sinceReadyMs = 0;
    this.#lastResult = result;
    if (this.isReady !== wasReady) this.#onChange();
  }
}
