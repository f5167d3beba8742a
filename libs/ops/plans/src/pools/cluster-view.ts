// A listing of the cluster, presented to the scheduler's plugins.
import {
  storageClassOf,
  type CSIDriver,
  type CSINode,
  type CSIStorageCapacity,
  type Namespace,
  type Node,
  type ObjectMeta,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type PodDisruptionBudget,
  type StorageClass,
} from "@triarch/apimachinery";
import { claimKeys, ClusterCache, emptyListers, hasEnded, type Listers } from "@triarch/scheduling";

export interface ClusterView {
  readonly nodes: readonly Node[];
  readonly pods: readonly Pod[];
  readonly namespaces: readonly Namespace[];
  readonly budgets: readonly PodDisruptionBudget[];
  readonly claims: readonly PersistentVolumeClaim[];
  readonly volumes: readonly PersistentVolume[];
  readonly storageClasses: readonly StorageClass[];
  readonly csiNodes: readonly CSINode[];
  readonly csiDrivers: readonly CSIDriver[];
  readonly capacities: readonly CSIStorageCapacity[];
}

export function keyOf({ metadata }: { readonly metadata?: ObjectMeta }): string {
  return metadata?.namespace ? `${metadata.namespace}/${metadata.name}` : (metadata?.name ?? "");
}

export function isDaemonPod({ metadata }: Pod): boolean {
  return metadata?.ownerReferences?.some(({ kind, controller }) => kind === "DaemonSet" && controller) === true;
}

export function cacheOf({ nodes, pods, namespaces }: ClusterView): ClusterCache {
  const cache = new ClusterCache();
  for (const { metadata } of namespaces) cache.setNamespace(metadata?.name ?? "", metadata?.labels ?? {});
  for (const node of nodes) cache.setNode(node);
  for (const pod of pods) {
    const nodeName = pod.spec?.nodeName || pod.status?.nominatedNodeName;
    if (nodeName && !hasEnded(pod)) cache.setPod(keyOf(pod), pod, nodeName);
  }
  return cache;
}

/** @param modelOf the existing node whose CSI drivers a simulated one will have */
export function listersOf(view: ClusterView, modelOf: (nodeName: string) => string = (name) => name): Listers {
  const byKey = <T extends { readonly metadata?: ObjectMeta }>(objects: readonly T[]) => {
    const index = new Map(objects.map((object) => [keyOf(object), object]));
    return (key: string): T | undefined => index.get(key);
  };
  const uses = view.pods.flatMap((pod) => claimKeys(pod).map((claim) => ({ claim, pod: keyOf(pod) })));
  const usesByClaim = Map.groupBy(uses, ({ claim }) => claim);
  const csiNode = byKey(view.csiNodes);
  return {
    ...emptyListers,
    claim: byKey(view.claims),
    claimUsers: (key) => (usesByClaim.get(key) ?? []).map(({ pod }) => pod),
    volume: byKey(view.volumes),
    volumesOfClass: (name) => view.volumes.filter((volume) => storageClassOf(volume) === name),
    storageClass: byKey(view.storageClasses),
    csiNode: (name) => csiNode(modelOf(name)),
    csiDriver: byKey(view.csiDrivers),
    capacitiesOfClass: (name) => view.capacities.filter(({ storageClassName }) => storageClassName === name),
  };
}
