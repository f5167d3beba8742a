// Whether the agent that calls a server's port has been removed. Agents call every few seconds, so verdicts are cached.
import { isCertificateRevoked, type CertificateHost } from "@triarch/auth";
import { BoundedMap } from "@triarch/base";
import { HostRegistry } from "@triarch/cluster-api";
import type { Topology } from "@triarch/host-files";
import type { UnregisteredHost } from "@triarch/plans";
import type { Platform } from "@triarch/platform";

/** An agent that is told of its removal stops its pods, so that verdict must not outlast a new join. */
const verdictLifetimeMs = { member: 5_000, removed: 500 };
/** Past this, the oldest verdict is dropped and read again when it is needed. */
const verdictsMax = 5_000;
/** An unregistered agent is reported for this long after its last call. It calls the servers in turn. */
const reportedForMs = 30_000;
/** The others are reported once these have joined or stopped. */
const reportedMax = 20;

interface Verdict {
  readonly name: string;
  readonly isRemoved: boolean;
  readonly isUnregistered: boolean;
}

export class RemovedAgents {
  readonly #platform: Platform;
  readonly #verdicts = new BoundedMap<string, Verdict & { readonly atMs: number }>(verdictsMax);

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** False if the API does not respond: an agent must hear of a restore without it. */
  async has(topology: Topology, host: CertificateHost): Promise<boolean> {
    const key = JSON.stringify(host);
    const known = this.#verdicts.get(key);
    const lifetimeMs = verdictLifetimeMs[known?.isRemoved === true ? "removed" : "member"];
    if (known !== undefined && this.#platform.clock.monotonicMs() - known.atMs < lifetimeMs) return known.isRemoved;
    const { name } = host;
    const registry = HostRegistry.of(this.#platform, topology);
    const verdict = await Promise.all([registry.get(name), registry.node(name)]).then(
      ([record, node]): Verdict => ({
        name,
        // A missing record ends the agent's access, but its pods may run for as long as their Node exists.
        isRemoved: isCertificateRevoked(host, record, node?.metadata?.uid) && (record !== undefined || !node),
        // Only an agent calls, so it has joined, even if its certificate is from 0.2.0 and does not say so.
        isUnregistered: record === undefined,
      }),
      () => known ?? { name, isRemoved: false, isUnregistered: false },
    );
    this.#verdicts.setNewest(key, { ...verdict, atMs: this.#platform.clock.monotonicMs() });
    return verdict.isRemoved;
  }

  /** The recent callers that have a certificate of this cluster, but no record. */
  unregistered(): UnregisteredHost[] {
    const sinceMs = this.#platform.clock.monotonicMs() - reportedForMs;
    return [...this.#verdicts.values()]
      .filter((verdict) => verdict.isUnregistered && verdict.atMs >= sinceMs)
      .map(({ name, isRemoved }) => ({ name, hasNode: !isRemoved }))
      .sort((left, right) => left.name.localeCompare(right.name))
      .slice(0, reportedMax);
  }
}
