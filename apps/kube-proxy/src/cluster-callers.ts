// Whether a connection to the health port comes from the cluster. Anyone may check health, as a load balancer does, but
// only hosts and pods may cause probes or learn of pods. Pure.
import { canonicalAddress, containsAddress } from "@triarch/apimachinery";
import { apiServerIps, type ClusterView } from "./cluster-state.ts";

/** The hosts' own addresses inside VXLAN and WireGuard. */
export const tunnelRanges = { IPv4: "240.0.0.0/4", IPv6: "fd74:7269:6172:6368::/64" } as const;

export function isClusterCaller(
  source: string,
  clusterCidrs: readonly string[],
  view: ClusterView | undefined,
): boolean {
  const address = canonicalAddress(source);
  if (address === undefined || view === undefined) return false;
  if ([...clusterCidrs, ...Object.values(tunnelRanges)].some((cidr) => containsAddress(cidr, address))) return true;
  const nodeAddresses = view.nodes.list().flatMap(({ status }) => status?.addresses ?? []);
  return nodeAddresses.some((known) => known.address === address) || apiServerIps(view.slices).includes(address);
}
