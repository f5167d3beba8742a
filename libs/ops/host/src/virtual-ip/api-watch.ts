// Follows whether this server's API could serve at the virtual IP: it is ready, which includes a linearizable read
// through a quorum, and its certificate is valid for the address.
import { checkServerIdentity } from "node:tls";
import { readTls, type HostPaths } from "@triarch/host-files";
import type { Platform } from "@triarch/platform";
import { Poller, pollTicks, tickMsOn, type IdentityCheck } from "./polling.ts";

/**
 * For how long a holder keeps the address, by the last result. A move resets every connection, so an election or a busy
 * machine must not cause one. After "ready", the API server has not responded again.
 */
const patienceMs = { ready: 5_000, unready: 2_500, unreachable: 500 } as const;
const freshMsMax = 1_000;

export class ApiWatch {
  readonly #platform: Platform;
  readonly #poller: Poller;
  #ticks = 0;
  #lastResult: keyof typeof patienceMs = "unreachable";
  #sinceReadyMs = Infinity;

  constructor(platform: Platform, address: string, own: { readonly apiUrl: string; readonly paths: HostPaths }) {
    this.#platform = platform;
    const isForAddress: IdentityCheck = (_host, peer) => checkServerIdentity(address, peer);
    this.#poller = new Poller(platform, `${own.apiUrl}/readyz`, isForAddress, async () => {
      const {
        caPem: ca,
        certificatePem: cert,
        keyPem: key,
      } = await readTls(own.paths, "admin", undefined, { platform });
      return { ca, cert, key };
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
    if (this.#ticks++ % pollTicks !== 0) return;
    this.#poller.poll((response) => {
      if (response === undefined) this.#lastResult = "unreachable";
      else this.#lastResult = response.statusCode === 200 ? "ready" : "unready";
      if (this.#lastResult === "ready") this.#sinceReadyMs = 0;
    });
  }

  close(): void {
    this.#poller.reset();
  }
}
