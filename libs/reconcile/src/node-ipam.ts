// A pod network for each node: the first free /24 of the cluster's network.
import { type Node, parseIpRange, subnetsOf } from "@triarch/apimachinery";

/** Size of a node's pod network, in bits of prefix. */
export const nodeMaskBits = 24;

export type PodCidrChoice =
  | { readonly kind: "assign"; readonly podCidr: string }
  | { readonly kind: "done" }
  /** Every network is taken. */
  | { readonly kind: "exhausted" };

/** @param clusterCidr IPv4, for example `10.244.0.0/16` */
export function choosePodCidr(node: Node, nodes: readonly Node[], clusterCidr: string): PodCidrChoice {
  if (node.spec?.podCIDR !== undefined) return { kind: "done" };
  const taken = new Set(nodes.flatMap((one) => (one.spec?.podCIDR === undefined ? [] : [one.spec.podCIDR])));
  const range = parseIpRange(clusterCidr);
  for (const podCidr of range === undefined ? [] : subnetsOf(range, nodeMaskBits)) {
    if (!taken.has(podCidr)) return { kind: "assign", podCidr };
  }
  return { kind: "exhausted" };
}
