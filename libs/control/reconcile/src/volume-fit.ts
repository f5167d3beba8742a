// Whether a node suits a local-path volume and its pods.
import {
  isReady,
  matchesOnce,
  reportsVolumes,
  tolerates,
  type Node,
  type PersistentVolume,
  type Pod,
  type StorageClass,
} from "@triarch/apimachinery";
import { selectsNode } from "@triarch/scheduling";
import { isBeingDeleted } from "./objects.ts";
import { nameOf } from "./workload.ts";

export function takesVolumes(node: Node): boolean {
  return isReady(node) && node.spec?.unschedulable !== true && !isBeingDeleted(node) && reportsVolumes(node);
}

export function accepts({ spec = { containers: [] } }: Pod, node: Node): boolean {
  const barring = (node.spec?.taints ?? []).filter(({ effect }) => effect !== "PreferNoSchedule");
  return (
    selectsNode({ spec }, { name: nameOf(node), labels: node.metadata?.labels ?? {} }) &&
    barring.every((taint) => tolerates(spec.tolerations ?? [], taint))
  );
}

export function allowsTopology(storageClass: StorageClass | undefined, { metadata }: Node): boolean {
  const terms = storageClass?.allowedTopologies ?? [];
  return (
    terms.length === 0 ||
    terms.some(({ matchLabelExpressions = [] }) =>
      matchLabelExpressions.every(({ key, values }) => values.some((value) => value === metadata?.labels?.[key])),
    )
  );
}

export function antiAffinityOf({ spec }: Pod) {
  return spec?.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
}

/** A selector of namespaces is taken to select all. */
export function repels(pod: Pod, node: Node, other: Pod, otherNode: Node): boolean {
  return antiAffinityOf(pod).some(({ topologyKey, labelSelector, namespaces = [], namespaceSelector }) => {
    const domain = node.metadata?.labels?.[topologyKey];
    const named: readonly (string | undefined)[] = namespaces.length > 0 ? namespaces : [pod.metadata?.namespace];
    return (
      domain !== undefined &&
      domain === otherNode.metadata?.labels?.[topologyKey] &&
      (namespaceSelector !== undefined || named.includes(other.metadata?.namespace)) &&
      matchesOnce(labelSelector, other.metadata?.labels ?? {})
    );
  });
}

export function claimKeyOf({ spec }: PersistentVolume): string {
  return `${spec?.claimRef?.namespace}/${spec?.claimRef?.name}`;
}

export function byName(left: Node | PersistentVolume, right: Node | PersistentVolume): number {
  return nameOf(left) < nameOf(right) ? -1 : 1;
}
