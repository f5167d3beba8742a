// What a pool reads from its Nodes, and the labels that it keeps on them.
import { applyObject } from "@triarch/cluster-api";
import { cloudTaintKey, isReady, type Node } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { machineLabels, zoneLabel, type NodeFacts, type NodePool } from "@triarch/plans";

export function factsOf(node: Node, pool: NodePool, zone: string | undefined): NodeFacts {
  const { metadata, spec } = node;
  const isNew =
    spec?.taints?.some(({ key }) => key === "node.kubernetes.io/not-ready" || key === cloudTaintKey) === true;
  return {
    isReady: isReady(node),
    isPrepared: !isNew && hasLabels(node, pool, zone),
    isCordoned: spec?.unschedulable === true,
    zone: metadata?.labels?.[zoneLabel],
  };
}

export function hasLabels({ metadata }: Node, pool: NodePool, zone: string | undefined): boolean {
  return Object.entries(machineLabels(pool, zone)).every(([key, value]) => metadata?.labels?.[key] === value);
}

/** Server-side apply removes the labels that the pool no longer has. The uid keeps it from creating a deleted Node. */
export function applyLabels(kube: KubeClient, node: Node, pool: NodePool, zone: string | undefined): Promise<void> {
  const { name = "", uid = "" } = node.metadata ?? {};
  const metadata = { name, uid, labels: machineLabels(pool, zone) };
  return applyObject(kube, resourceRefs.nodes, { metadata }, { fieldManager: "triarch-node-pool" });
}
