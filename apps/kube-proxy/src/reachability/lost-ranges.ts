// Makes new connections to the pods of a lost node fail at once.
//
// The members of a database or a storage system call each other by their pods' names, which keep resolving. Each attempt
// would otherwise wait for its whole timeout, often 20 s, before the next member is tried.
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
 * The error is "no route to host", since some programs take a refused connection for proof that a process has exited.
 * The host's own probes are not forwarded, so they still find out when the node is back.
 */
export function rejectionRules(family: IpFamily, ranges: readonly string[]): Section {
  const error = family === "IPv4" ? "icmp-host-unreachable" : "icmp6-addr-unreachable";
  const isSyn = "-p tcp -m tcp --tcp-flags FIN,SYN,RST,ACK SYN";
  const rules = ranges
    .filter((range) => familyOf(range) === family)
    .map((range) => `-A TRIARCH-LOST -d ${range} ${isSyn} -j REJECT --reject-with ${error}`);
  return { filter: { chains: [], rules } };
}
