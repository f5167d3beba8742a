// What a pool reads from its Nodes, and the labels that it keeps on them.
import type { Node } from "@triarch/apimachinery";
import type { Topology } from "@triarch/data-dir";
import { machineLabels, zoneLabel, type NodeFacts, type NodePool } from "@triarch/pool-plan";
import { applyObject } from "../host-objects.ts";

export function factsOf(node: Node, pool: NodePool, zone: string | undefined): NodeFacts {
  const { metadata, spec, status } = node;
  const isNew = spec?.taints?.some(({ key }) => key === "node.kubernetes.io/not-ready") === true;
  return {
    isReady:
      status?.conditions?.some((condition) => condition.type === "Ready" && condition.status === "True") === true,
    isPrepared: !isNew && hasLabels(node, pool, zone),
    isCordoned: spec?.unschedulable === true,
    zone: metadata?.labels?.[zoneLabel],
  };
}

export function hasLabels({ metadata }: Node, pool: NodePool, zone: string | undefined): boolean {
  return Object.entries(machineLabels(pool, zone)).every(([key, value]) => metadata?.labels?.[key] === value);
}

/** Server-side apply removes the labels that the pool no longer has. The uid keeps it from creating a deleted Node. */
export function applyLabels(topology: Topology, node: Node, pool: NodePool, zone: string | undefined): Promise<void> {
  const { name, uid } = node.metadata ?? {};
  const body = { apiVersion: "v1", kind: "Node", metadata: { name, uid, labels: machineLabels(pool, zone) } };
  return applyObject(topology, `/api/v1/nodes/${name}`, body, "triarch-node-pool");
}
