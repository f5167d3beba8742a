// What a user restricts a load balancer to: its clients, by source ranges, and its nodes, by the labels of k3s's ServiceLB.
import type { Node, Service } from "../generated/types.generated.ts";

export const sourceRangesAnnotation = "service.beta.kubernetes.io/load-balancer-source-ranges";
/** Once any node has this label, only those with the value `true` serve load balancers. */
export const enableLbLabel = "svccontroller.k3s.cattle.io/enablelb";
/** On a Service, it selects the nodes with the same value. It counts only while a node has `enableLbLabel`. */
export const lbPoolLabel = "svccontroller.k3s.cattle.io/lbpool";
/**
 * Its message is the only pool in which the Service has its ports; without it, the Service has them on every node.
 * The label cannot say that, because a Service could then take a port in another pool with an edit.
 */
export const lbPoolCondition = "triarch.dev/LoadBalancerNodePool";

/** The spec's ranges, or else the annotation's. They are not validated. None: every client may connect. */
export function sourceRangesOf({ metadata, spec }: Service): readonly string[] {
  const listed = spec?.loadBalancerSourceRanges ?? [];
  const annotated = spec?.type === "LoadBalancer" ? (metadata?.annotations?.[sourceRangesAnnotation] ?? "").trim() : "";
  return (listed.length > 0 || annotated === "" ? listed : annotated.split(",")).map((range) => range.trim());
}

/** Whether the Service has source ranges, and none for this family. As in k3s, a lone `0.0.0.0/0` restricts nothing. */
export function lacksSourceRange(service: Service, family: string): boolean {
  const ranges = sourceRangesOf(service);
  if (ranges.every((range) => range === "0.0.0.0/0")) return false;
  return !ranges.some((range) => (range.includes(":") ? "IPv6" : "IPv4") === family);
}

/** Whether ServiceLB's labels are in effect. */
export function selectsBalancerNodes(nodes: readonly Node[]): boolean {
  return nodes.some(({ metadata }) => metadata?.labels?.[enableLbLabel] !== undefined);
}

/** The pool that the Service's label selects. Empty: none. */
export function wantedLbPool({ metadata }: Service, selectsNodes: boolean): string {
  return selectsNodes ? (metadata?.labels?.[lbPoolLabel] ?? "") : "";
}

/** See `lbPoolCondition`. Empty: every node. */
export function grantedLbPool({ status }: Service): string {
  return status?.conditions?.find(({ type }) => type === lbPoolCondition)?.message ?? "";
}

/** Whether the labels let the node serve the load balancers of `pool`, or with an empty one, those without a pool. */
export function isBalancerNode(node: Node | undefined, pool: string, selectsNodes: boolean): boolean {
  const labels = node?.metadata?.labels ?? {};
  return (!selectsNodes || labels[enableLbLabel] === "true") && (pool === "" || labels[lbPoolLabel] === pool);
}
