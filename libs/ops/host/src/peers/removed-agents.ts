// Whether the agent that calls a server's port has been removed. Agents call every few seconds, so verdicts are cached.
import { isCertificateRevoked, type CertificateHost } from "@triarch/auth/internal";
import { HostRegistry } from "@triarch/enrollment";
import type { Topology } from "@triarch/host-files/internal";
import type { Platform } from "@triarch/platform";

const verdictLifetimeMs = 5_000;
/** Past this, the oldest verdict is dropped and read again when it is needed. */
const verdictsMax = 5_000;

export class RemovedAgents {
  readonly #platform: Platform;
  readonly #verdicts = new Map<string, { readonly isRemoved: boolean; readonly atMs: number }>();

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** False if the API does not respond: an agent must hear of a restore without it. */
  async has(topology: Topology, host: CertificateHost): Promise<boolean> {
    const key = JSON.stringify(host);
    const known = this.#verdicts.get(key);
    if (known !== undefined && this.#platform.clock.monotonicMs() - known.atMs < verdictLifetimeMs)
      return known.isRemoved;
    const registry = HostRegistry.of(this.#platform, topology);
    const isRemoved = await Promise.all([registry.get(host.name), registry.node(host.name)]).then(
      ([record, node]) => record !== undefined && isCertificateRevoked(host, record, node?.metadata?.uid),
      () => known?.isRemoved ?? false,
    );
    this.#verdicts.delete(key);
    this.#verdicts.set(key, { isRemoved, atMs: this.#platform.clock.monotonicMs() });
    if (this.#verdicts.size > verdictsMax) this.#verdicts.delete(this.#verdicts.keys().next().value ?? "");
    return isRemoved;
  }
}
