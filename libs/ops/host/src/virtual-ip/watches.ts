// What a candidate knows: whether its own API server is ready, and what the other servers report.
import { join } from "node:path";
import { ownEndpoint, type HostPaths, type HostSpec } from "@triarch/host-files";
import type { VirtualIpPeer } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { ApiWatch } from "./api-watch.ts";
import { PeerWatch } from "./peer-watch.ts";

/** `spec` is read each time, because servers and addresses change. */
export interface CurrentHost {
  readonly spec: HostSpec;
  readonly paths: HostPaths;
}

export class Watches {
  /** The highest epoch that any holder has had. */
  epochSeen = 0;
  readonly #platform: Platform;
  readonly #address: string;
  readonly #host: CurrentHost;
  readonly #peers = new Map<string, { readonly name: string; readonly watch: PeerWatch }>();
  readonly #onChange: () => void;
  #followed: HostSpec | undefined;
  #api: { readonly url: string; readonly watch: ApiWatch } | undefined;

  /** @param onChange is called for news that arrive between two ticks */
  constructor(platform: Platform, address: string, host: CurrentHost, onChange: () => void) {
    this.#platform = platform;
    this.#address = address;
    this.#host = host;
    this.#onChange = onChange;
  }

  /** Undefined before the first tick. */
  get api(): ApiWatch | undefined {
    return this.#api?.watch;
  }

  get peers(): VirtualIpPeer[] {
    return this.#others().map(({ name, apiUrl }) => ({
      name,
      report: this.#peers.get(apiUrl)?.watch.report ?? "unknown",
    }));
  }

  tick(): void {
    if (this.#followed !== this.#host.spec) {
      this.#followed = this.#host.spec;
      this.#followOwnApi();
      this.#followServers();
    }
    this.api?.tick();
    for (const { watch } of this.#peers.values()) {
      watch.tick();
      if (typeof watch.report === "object") this.epochSeen = Math.max(this.epochSeen, watch.report.epoch ?? 0);
    }
  }

  forgetPeers(): void {
    for (const { watch } of this.#peers.values()) watch.close();
    this.#peers.clear();
    this.#followed = undefined;
  }

  close(): void {
    this.forgetPeers();
    this.#api?.watch.close();
  }

  #others(): HostSpec["servers"] {
    const { name, servers } = this.#host.spec;
    return servers.filter((server) => server.name !== name);
  }

  #followOwnApi(): void {
    const { spec, paths } = this.#host;
    const { apiUrl } = ownEndpoint(spec);
    if (this.#api?.url !== apiUrl) {
      this.#api?.watch.close();
      this.#api = {
        url: apiUrl,
        watch: new ApiWatch(this.#platform, this.#address, { apiUrl, paths }, this.#onChange),
      };
    }
  }

  #followServers(): void {
    const others = this.#others();
    for (const [url, peer] of this.#peers) {
      if (others.some(({ name, apiUrl }) => name === peer.name && apiUrl === url)) continue;
      peer.watch.close();
      this.#peers.delete(url);
    }
    for (const { name, apiUrl } of others.filter((server) => !this.#peers.has(server.apiUrl))) {
      const caFile = join(this.#host.paths.pki, "ca.crt");
      this.#peers.set(apiUrl, {
        name,
        watch: new PeerWatch(this.#platform, this.#address, { apiUrl, caFile }, this.#onChange),
      });
    }
  }
}
