// Rejects every TCP segment for the pods of a lost node.
//
// The members of a database or a storage system call each other by their pods' names, which keep resolving. Each attempt
// would otherwise wait for its whole timeout, often 20 s, before the next member is tried. A server learns at its next
// keepalive that such a client is gone, and gives up its session.
import type { Node } from "@triarch/apimachinery";
import type { IpFamily, Section } from "@triarch/iptables";
import { familyOf } from "@triarch/service-rules";
import { podRangesOf } from "../cluster-state.ts";
import type { ProxyFlags } from "../flags.ts";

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
