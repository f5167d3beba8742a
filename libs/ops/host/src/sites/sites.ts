// Starts the `SiteKeeper` when a host first needs it, so that other hosts never load its code.
import { managesNetwork, usesWireGuard } from "@triarch/host-files";
import type { Logger } from "@triarch/telemetry";
import type { InstalledHost } from "../installed/installed-host.ts";
import type { SiteKeeper } from "./site-keeper.ts";

export class Sites {
  readonly #host: InstalledHost;
  readonly #logger: Logger;
  /** A switch back from WireGuard had not finished when this process started. */
  readonly #hadTunnel: boolean;
  #keeper: SiteKeeper | undefined;

  constructor(host: InstalledHost, logger: Logger) {
    this.#host = host;
    this.#logger = logger;
    this.#hadTunnel = host.platform.files.existsSync(host.paths.wireGuard);
  }

  get problems(): readonly string[] {
    return this.#keeper?.problems ?? [];
  }

  /** To be called after each pass of the reconciler. It does not wait for the keeper's tasks. */
  async follow(): Promise<void> {
    const { spec } = this.#host;
    if (managesNetwork(spec) && (usesWireGuard(spec.settings) || this.#hadTunnel))
      this.#keeper ??= new (await import("./site-keeper.ts")).SiteKeeper(this.#host, this.#logger);
    this.#keeper?.follow();
  }

  async settled(): Promise<void> {
    await this.#keeper?.settled();
  }
}
