// Follows what one other server reports about the virtual IP.
import { supervisorUrl } from "@triarch/cluster-api";
import { addressOf, type VirtualIpPeer, type VirtualIpReport } from "@triarch/plans";
import { knock } from "@triarch/net";
import { readPolledFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { checkIsServer } from "../join/join-client.ts";
import { reportsContentType, type VirtualIpResponse } from "../peers/virtual-ip-probe.ts";
import { Poller, pollTicks, tickMsOn, type PollResponse } from "./polling.ts";

/** A server whose port accepts no connection for this long has lost its power, its link or its supervisor. */
const unreachableMsMax = 700;
/** One whose kernel still accepts connections may only be busy. Its address expires soon after this time. */
const silentMsMax = 5_000;

export class PeerWatch {
  readonly #platform: Platform;
  readonly #address: string;
  readonly #url: string;
  readonly #poller: Poller;
  readonly #unreachableMsMax: number;
  readonly #onChange: () => void;
  #body: string | undefined;
  #report: VirtualIpReport | undefined;
  #ticks = 0;
  #silentMs = 0;
  #unreachableMs = 0;

  constructor(
    platform: Platform,
    address: string,
    peer: { readonly apiUrl: string; readonly caFile: string },
    onChange: () => void,
  ) {
    this.#platform = platform;
    this.#address = address;
    this.#unreachableMsMax = unreachableMsMax * platform.tickScale;
    this.#url = supervisorUrl(peer.apiUrl);
    this.#onChange = onChange;
    this.#poller = new Poller(platform, {
      url: `${this.#url}/v1/virtual-ip`,
      streamType: reportsContentType,
      checkServerIdentity: checkIsServer,
      tls: async () => ({ ca: await readPolledFile(platform, peer.caFile) }),
      onResponse: (response) => this.#onResponse(response),
    });
  }

  get report(): VirtualIpPeer["report"] {
    if (this.#unreachableMs >= this.#unreachableMsMax || this.#silentMs >= silentMsMax) return "gone";
    return this.#report ?? "unknown";
  }

  tick(): void {
    const tickMs = tickMsOn(this.#platform);
    this.#silentMs += tickMs;
    this.#unreachableMs += tickMs;
    if (this.#ticks++ % pollTicks !== 0) return;
    this.#poller.poll();
    if (this.#silentMs > pollTicks * tickMs && this.report !== "gone") void this.#knock();
  }

  close(): void {
    this.#poller.reset();
  }

  async #knock(): Promise<void> {
    const result = await knock(
      this.#platform,
      { host: addressOf(this.#url), port: Number(new URL(this.#url).port) },
      unreachableMsMax,
    );
    if (result === "open" && this.report !== "gone") this.#unreachableMs = 0;
  }

  #onResponse(response: PollResponse | undefined): void {
    if (response === undefined || response.statusCode >= 500) return;
    this.#silentMs = 0;
    this.#unreachableMs = 0;
    if (response.body === this.#body) return;
    this.#body = response.body;
    const { address, election } = response.statusCode === 200 ? parse(response.body) : {};
    this.#report = address === this.#address && election !== undefined ? election : { canHold: false };
    this.#onChange();
  }
}

function parse(body: string): VirtualIpResponse {
  try {
    return Object(JSON.parse(body)) as VirtualIpResponse;
  } catch {
    return {};
  }
}
