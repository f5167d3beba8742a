// Rejects every TCP segment for the pods of a lost node.
//
// The members of a database or a storage system call each other by their pods' names, which keep resolving. Each attempt
// would otherwise wait for its whole timeout, often 20 s, before the next member is tried. A server learns at its next
// keepalive that such a client is gone, and gives up its session.
import { ingressService, type Node } from "@triarch/apimachinery";
import type { IpFamily, Section } from "@triarch/iptables";
import { familyOf, hostCidr } from "@triarch/packet-rules";
import { podRangesOf, type ClusterView } from "../cluster-state.ts";
import { isPlainIp, type ProxyFlags } from "../flags.ts";

/**
 * For a node that is silent towards this host.
 * @returns none unless the controller manager has lost it too. A third-party network may use its range on other nodes.
 */
export function lostRangesOf(node: Node | undefined, { clusterCidr, nodeRoutes }: ProxyFlags): readonly string[] {
  const isUnknown = node?.status?.conditions?.some(({ type, status }) => type === "Ready" && status === "Unknown");
  return nodeRoutes && isUnknown === true ? podRangesOf(node, clusterCidr) : [];
}

/**
 * They send resets, because the kernel limits ICMP errors to one a second.
 * The host's own probes are not forwarded, so they still find out when the node is back.
 */
export function rejectionRules(family: IpFamily, ranges: readonly string[]): Section {
  const rules = ranges
    .filter((range) => familyOf(range) === family)
    .map((range) => `-A TRIARCH-LOST -d ${range} -p tcp -j REJECT --reject-with tcp-reset`);
  return { filter: { chains: [], rules } };
}

/**
 * The ingress connects to pods without a Service, and tries another pod if that fails. So its new connections to an avoided
 * node are rejected at once. Each attempt would otherwise wait for its timeout, and the next may choose the same pod.
 */
export function ingressRules(
  family: IpFamily,
  { nodeName, clusterCidr, nodeRoutes }: ProxyFlags,
  { slices, nodes }: Pick<ClusterView, "slices" | "nodes">,
  avoided: ReadonlySet<string>,
): Section {
  const isOfFamily = (address: string): boolean => familyOf(address) === family;
  const ownPods = slices
    .byIndex("service", ingressService)
    .flatMap(({ endpoints }) => endpoints ?? [])
    .flatMap((endpoint) => (nodeRoutes && endpoint.nodeName === nodeName ? (endpoint.addresses ?? []) : []))
    .filter((ip) => isPlainIp(ip) && isOfFamily(ip));
  const ranges = [...avoided].flatMap((name) => podRangesOf(nodes.get(name), clusterCidr)).filter(isOfFamily);
  const rejection = "-p tcp -m conntrack --ctstate NEW -j REJECT --reject-with tcp-reset";
  const rules = ownPods.flatMap((ip) =>
    ranges.map((range) => `-A TRIARCH-LOST -s ${hostCidr(ip)} -d ${range} ${rejection}`),
  );
  return { filter: { chains: [], rules } };
}
