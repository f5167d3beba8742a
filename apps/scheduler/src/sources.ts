// The scheduler's informers. They cache only the fields that scheduling reads.
import {
  type Container,
  type CSIDriver,
  type CSINode,
  type CSIStorageCapacity,
  type DeviceClass,
  type DeviceTaintRule,
  type LabelSelector,
  type Namespace,
  type Node,
  type OwnerReference,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type PodDisruptionBudget,
  type ReplicaSet,
  type ReplicationController,
  type ResourceSlice,
  type Service,
  type StorageClass,
  storageClassOf,
  type VolumeAttachment,
} from "@triarch/apimachinery";
import type { Timers } from "@triarch/base";
import {
  type CacheSource,
  createInformer,
  type InformerOptions,
  type KubeClient,
  type KubeObject,
  namespaceIndex,
  objectKey,
  type ResourceRef,
  resourceRefs,
  StandbyCache,
} from "@triarch/client";
import { type Claim, podClaimKeys } from "@triarch/device-allocation";
import type { Platform } from "@triarch/platform";
import { claimKeys, hasCertificateSource, type Listers } from "@triarch/scheduling";
import type { Logger } from "@triarch/telemetry";

export type Sources = ReturnType<typeof createSources>;

export type StandbySources = ReturnType<typeof createStandbySources>;

const podSource: CacheSource<Pod> = {
  ref: resourceRefs.pods,
  select: { fieldSelector: "status.phase!=Succeeded,status.phase!=Failed" },
  transform: trimPod,
};
const nodeSource: CacheSource<Node> = { ref: resourceRefs.nodes, transform: trimNode };
const replicaSetSource: CacheSource<ReplicaSet> = { ref: resourceRefs.replicaSets, transform: selectorOnly };

/** The largest sources, which the next leader keeps while it is a standby. */
export function createStandbySources(common: {
  readonly client: KubeClient;
  readonly timers: Timers;
  readonly logger: Logger;
}) {
  return {
    pods: new StandbyCache({ ...common, ...podSource }),
    nodes: new StandbyCache({ ...common, ...nodeSource }),
    replicaSets: new StandbyCache({ ...common, ...replicaSetSource }),
  };
}

/** Creates the informers without starting them. */
export function createSources(
  platform: Platform,
  common: Pick<InformerOptions<KubeObject>, "client" | "clock" | "rng" | "logger">,
  standby?: StandbySources,
) {
  const informer = <T extends KubeObject>(ref: ResourceRef, options?: Partial<InformerOptions<T>>) =>
    createInformer<T>({ ...common, ref, transform: withoutManagedFields, ...options }, { platform });
  return {
    pods: informer<Pod>(podSource.ref, {
      ...podSource,
      indexers: { claim: claimKeys, resourceClaim: pendingClaimKeys },
      standby: standby?.pods,
    }),
    nodes: informer<Node>(nodeSource.ref, { ...nodeSource, standby: standby?.nodes }),
    namespaces: informer<Namespace>(resourceRefs.namespaces),
    services: informer<Service>(resourceRefs.services),
    replicaSets: informer(replicaSetSource.ref, { ...replicaSetSource, standby: standby?.replicaSets }),
    statefulSets: informer(resourceRefs.statefulSets, { transform: selectorOnly }),
    replicationControllers: informer<ReplicationController>(resourceRefs.replicationControllers),
    budgets: informer<PodDisruptionBudget>(resourceRefs.podDisruptionBudgets),
    claims: informer<PersistentVolumeClaim>(resourceRefs.persistentVolumeClaims),
    volumes: informer<PersistentVolume>(resourceRefs.persistentVolumes, {
      indexers: { class: (volume) => [storageClassOf(volume)] },
    }),
    storageClasses: informer<StorageClass>(resourceRefs.storageClasses),
    csiNodes: informer<CSINode>(resourceRefs.csiNodes),
    csiDrivers: informer<CSIDriver>(resourceRefs.csiDrivers),
    attachments: informer<VolumeAttachment>(resourceRefs.volumeAttachments, {
      indexers: { node: ({ spec }) => [spec.nodeName] },
    }),
    capacities: informer<CSIStorageCapacity>(
      { ...resourceRefs.csiNodes, resource: "csistoragecapacities", kind: "CSIStorageCapacity", namespaced: true },
      { indexers: { class: (capacity) => [capacity.storageClassName] } },
    ),
    resourceClaims: informer<Claim>(resourceRefs.resourceClaims),
    resourceSlices: informer<ResourceSlice>(resourceRefs.resourceSlices),
    deviceClasses: informer<DeviceClass>(resourceRefs.deviceClasses),
    // An API server of Kubernetes 1.36 does not serve them.
    deviceTaintRules: informer<DeviceTaintRule>(resourceRefs.deviceTaintRules, { optional: true }),
  };
}

function pendingClaimKeys(pod: Pod): string[] {
  return pod.spec?.nodeName ? [] : podClaimKeys(pod);
}

/** @param assumed maps a cached claim or volume to the version that the scheduler is writing, if there is one */
export function listersOf(sources: Sources, assumed: <T extends KubeObject>(cached: T) => T): Listers {
  const latest = <T extends KubeObject>(cached: T | undefined): T | undefined => cached && assumed(cached);
  return {
    services: (namespace) => sources.services.lister.byIndex(namespaceIndex, namespace),
    ownerSelector: (namespace, owner) => ownerSelector(sources, namespace, owner),
    disruptionBudgets: (namespace) => sources.budgets.lister.byIndex(namespaceIndex, namespace),
    claim: (key) => latest(sources.claims.lister.get(key)),
    claimUsers: (key) => sources.pods.lister.byIndex("claim", key).map(objectKey),
    volume: (name) => latest(sources.volumes.lister.get(name)),
    volumesOfClass: (name) => sources.volumes.lister.byIndex("class", name).map(assumed),
    storageClass: (name) => sources.storageClasses.lister.get(name),
    csiNode: (name) => sources.csiNodes.lister.get(name),
    csiDriver: (name) => sources.csiDrivers.lister.get(name),
    attachments: (nodeName) => sources.attachments.lister.byIndex("node", nodeName),
    capacitiesOfClass: (name) => sources.capacities.lister.byIndex("class", name),
  };
}

function ownerSelector(sources: Sources, namespace: string, owner: OwnerReference): LabelSelector | undefined {
  const key = `${namespace}/${owner.name}`;
  switch (`${owner.apiVersion}/${owner.kind}`) {
    case "apps/v1/ReplicaSet":
      return sources.replicaSets.lister.get(key)?.spec?.selector;
    case "apps/v1/StatefulSet":
      return sources.statefulSets.lister.get(key)?.spec?.selector;
    case "v1/ReplicationController":
      return { matchLabels: sources.replicationControllers.lister.get(key)?.spec?.selector ?? {} };
    default:
      return undefined;
  }
}

const identityFields = ["name", "namespace", "uid", "resourceVersion"] as const;
const podMetadataFields = [...identityFields, "generation", "labels", "ownerReferences", "deletionTimestamp"] as const;
const podSpecFields = [
  "nodeName",
  "schedulerName",
  "schedulingGates",
  "priority",
  "preemptionPolicy",
  "nodeSelector",
  "affinity",
  "tolerations",
  "topologySpreadConstraints",
  "overhead",
  "resources",
  "resourceClaims",
] as const;
const podStatusFields = [
  "startTime",
  "nominatedNodeName",
  "resourceClaimStatuses",
  "extendedResourceClaimStatus",
] as const;

function trimPod({ metadata = {}, spec = { containers: [] }, status = {} }: Pod): Pod {
  const trimContainer = (container: Container): Container =>
    pick(container, ["name", "image", "resources", "ports", "restartPolicy"]);
  const conditionType = spec.nodeName ? "DisruptionTarget" : "PodScheduled";
  return {
    metadata: pick(metadata, podMetadataFields),
    spec: Object.assign(pick(spec, podSpecFields), {
      containers: spec.containers.map(trimContainer),
      initContainers: (spec.initContainers ?? []).map(trimContainer),
      volumes: (spec.volumes ?? []).filter(
        (volume) => volume.persistentVolumeClaim ?? volume.ephemeral ?? hasCertificateSource(volume),
      ),
    }),
    status: Object.assign(pick(status, podStatusFields), {
      conditions: (status.conditions ?? []).filter(({ type }) => type === conditionType),
    }),
  };
}

function trimNode({ metadata = {}, spec = {}, status = {} }: Node): Node {
  return {
    metadata: pick(metadata, [...identityFields, "labels"]),
    spec: pick(spec, ["taints", "unschedulable"]),
    status: pick(status, ["allocatable", "images", "nodeInfo"]),
  };
}

function selectorOnly({ metadata = {}, spec }: ReplicaSet): ReplicaSet {
  return { metadata: pick(metadata, identityFields), spec: { selector: spec?.selector ?? {} } };
}

function withoutManagedFields<T extends KubeObject>(object: T): T {
  return { ...object, metadata: { ...object.metadata, managedFields: undefined } };
}

function pick<T, K extends keyof T>(object: T, fields: readonly K[]): Pick<T, K> {
  const picked = {} as Pick<T, K>;
  for (const field of fields) if (object[field] !== undefined) picked[field] = object[field];
  return picked;
}
