// Failover for pods that use the `kubernetes` Service. Its endpoints lose a dead server only after several seconds, and a
// connection to a hung one would stay open until the client's Lease had expired. So the node applies the verdicts of its
// own API client: an unhealthy server gets no new connections, and the connections to a lost one are reset. That
// includes a watch, which sends nothing, and would leave an operator blind to the very failure that it must handle.
import type { EndpointSlice } from "@triarch/apimachinery";
import type { BalancedKubeClient, ServerEvent } from "@triarch/client";

export interface ServerAddress {
  readonly ip: string;
  readonly port: number;
}

export class ApiFailover {
  readonly #client: Pick<BalancedKubeClient, "servers">;
  /** By URL, until their connections have been forgotten. Bound: the servers. */
  readonly #lost = new Set<string>();

  readonly #reachedAt: (advertised: string) => string;

  /** @param reachedAt gives the address at which this host connects to a server */
  constructor(client: Pick<BalancedKubeClient, "servers">, reachedAt = (advertised: string): string => advertised) {
    this.#client = client;
    this.#reachedAt = reachedAt;
  }

  observe({ url, kind }: ServerEvent): void {
    if (kind === "lost") this.#lost.add(url);
    if (kind === "healthy") this.#lost.delete(url);
  }

  /** Without the unhealthy servers, unless that leaves none. A server that the client knows by name only stays. */
  usable(slices: readonly EndpointSlice[]): readonly EndpointSlice[] {
    const servers = this.#client.servers();
    const unhealthy = servers.filter(({ healthy }) => !healthy).map(({ url }) => addressOf(url));
    const filtered = slices.map((slice) => {
      const isUnhealthy = (address: string): boolean =>
        unhealthy.some(({ ip, port }) => ip === address && port === slice.ports?.[0]?.port);
      return { ...slice, endpoints: (slice.endpoints ?? []).filter(({ addresses }) => !addresses.some(isUnhealthy)) };
    });
    const usable = filtered.some(({ endpoints }) => endpoints.length > 0) ? filtered : slices;
    return usable.map((slice) => ({
      ...slice,
      endpoints: (slice.endpoints ?? []).map((endpoint) => ({
        ...endpoint,
        addresses: endpoint.addresses.map(this.#reachedAt),
      })),
    }));
  }

  /** The servers that were lost since the last call. */
  takeLost(): readonly ServerAddress[] {
    const lost = [...this.#lost].map(addressOf);
    this.#lost.clear();
    return lost.map(({ ip, port }) => ({ ip: this.#reachedAt(ip), port }));
  }
}

function addressOf(url: string): ServerAddress {
  const { hostname, port } = new URL(url);
  return { ip: hostname.replace(/^\[|\]$/g, ""), port: Number(port || 443) };
}
