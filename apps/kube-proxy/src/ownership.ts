// Which chains are ours. Kubernetes' kube-proxy uses the same KUBE-* names, so beside another cluster, and on a host
// that is not a node, the Service chains are named TRI-* instead. TRIARCH-* chains are always ours.
import { ownRoutes } from "@triarch/cni";
import { readChains, type IpFamily, type Section, type TableText } from "@triarch/iptables";
import { isHostPortChain } from "./host-ports/host-port-rules.ts";
import { ownsChain } from "./jumps.ts";
import { areUnmarkedRules, withMarks } from "./migrations.ts";

/** An empty chain in both tables that marks the KUBE-* chains as ours. */
export const markerChain = "TRIARCH-OWNS-KUBE";
/** Its comments record the original values of the sysctls. */
export const sysctlChain = "TRIARCH-SYSCTLS";

export interface Ownership {
  readonly prefix: "KUBE-" | "TRI-";
  readonly owns: (chain: string) => boolean;
  readonly filterChains: ReadonlyMap<string, readonly string[]>;
}

/** Inspects the kernel's tables. */
export async function detectOwnership(family: IpFamily, isHost: boolean): Promise<Ownership> {
  const [nat, filter] = await Promise.all([readChains("nat", family), readChains("filter", family)]);
  const hasUpstreamProxy = [nat, filter].some((table) => table.has("KUBE-PROXY-CANARY"));
  const lacksMarks =
    !hasUpstreamProxy && areUnmarkedRules(nat, filter) && (!isHost || (await ownRoutes(family)).length > 0);
  const filterChains = lacksMarks ? withMarks(filter, { markerChain, sysctlChain }) : filter;
  const chains = [...nat.keys(), ...filterChains.keys()];
  const isUnclaimed = !isHost && !chains.some(ownsChain);
  const ownsKube = !hasUpstreamProxy && (isUnclaimed || chains.includes(markerChain));
  return {
    prefix: ownsKube && !isHost ? "KUBE-" : "TRI-",
    owns: (chain) =>
      chain.startsWith("TRI-")
        ? ownsChain(chain.replace("TRI-", "KUBE-"))
        : isNodeChain(chain) || isHostPortChain(chain) || (ownsKube && ownsChain(chain)),
    filterChains,
  };
}

/** The rules of Kubernetes, under the names that they have on this host. */
export function withPrefix({ prefix }: Ownership, plan: Required<Section>): Section {
  if (prefix === "KUBE-") return plan;
  const rename = (text: string): string => text.replaceAll("KUBE-", prefix);
  const table = ({ chains, rules }: TableText): TableText => ({ chains: chains.map(rename), rules: rules.map(rename) });
  return { nat: table(plan.nat), filter: table(plan.filter) };
}

function isNodeChain(chain: string): boolean {
  return /^TRIARCH-(OWNS-KUBE|SYSCTLS|DNS|INPUT|FORWARD|POSTROUTING|POLICY|TUNNEL|LOST|MEMBERS|CLIENTS|PUBLISHED|OUTSIDERS|SEALED|SEAL-\w+|NP-\w+)$/.test(
    chain,
  );
}
