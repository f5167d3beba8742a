// Follows whether this server's API could serve at the virtual IP: it is ready, which includes a linearizable read
// through a quorum, and its certificate is valid for the address.
import { checkServerIdentity } from "node:tls";
import { readTls, type HostPaths } from "@triarch/data-dir";
import { Poller, pollTicks, tickMs } from "./polling.ts";

/** An election makes every server unready for a moment, and should not move the address. */
const unreadyMsMax = 800;
/** An API server that does not respond at all may only be busy. */
const silentMsMax = 2_500;

export class ApiWatch {
  readonly #poller: Poller;
  #ticks = 0;
  #lastResult: "ready" | "unready" = "unready";
  #sinceReadyMs = Infinity;

  constructor(address: string, own: { readonly apiUrl: string; readonly paths: HostPaths }) {
    this.#poller = new Poller(`${own.apiUrl}/readyz`, async () => {
      const { caPem: ca, certificatePem: cert, keyPem: key } = await readTls(own.paths, "admin");
      return { ca, cert, key, checkServerIdentity: (_host, peer) => checkServerIdentity(address, peer) };
    });
  }

  /** Enough to claim the address. */
  get isReady(): boolean {
    return this.#lastResult === "ready" && this.#sinceReadyMs < unreadyMsMax;
  }

  /** Enough to keep it. */
  get wasReadyRecently(): boolean {
    return this.#sinceReadyMs < (this.#lastResult === "ready" ? silentMsMax : unreadyMsMax);
  }

  tick(): void {
    this.#sinceReadyMs += tickMs;
    if (this.#ticks++ % pollTicks !== 0) return;
    this.#poller.poll((response) => {
      this.#lastResult = response?.statusCode === 200 ? "ready" : "unready";
      if (this.#lastResult === "ready") this.#sinceReadyMs = 0;
    });
  }

  close(): void {
    this.#poller.reset();
  }
}
