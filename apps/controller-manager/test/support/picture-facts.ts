// The fields of each kind that a recorded picture contains.
import type {
  ConfigMap,
  Deployment,
  Endpoints,
  EndpointSlice,
  ClusterRole,
  ControllerRevision,
  CronJob,
  DaemonSet,
  HorizontalPodAutoscaler,
  Job,
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  ReplicationController,
  StatefulSet,
  Namespace,
  Pod,
  PodDisruptionBudget,
  ReplicaSet,
  ResourceQuota,
} from "@triarch/apimachinery";
import { resourceRefs, type KubeObject, type ResourceRef } from "@triarch/client";
import { controllerOf, stableJson } from "@triarch/reconcile";
import type { SharedInformers } from "../../src/controller.ts";

export type Facts = Readonly<Record<string, unknown>>;

export const kinds: Readonly<
  Record<string, { readonly ref: ResourceRef; readonly facts: (object: KubeObject) => Facts }>
> = {
  deployments: {
    ref: resourceRefs.deployments,
    facts: ({ spec, status }: Partial<Deployment>) => ({ spec: pick(spec, ["replicas", "paused"]), status }),
  },
  replicationcontrollers: { ref: resourceRefs.replicationControllers, facts: scaledFacts },
  statefulsets: { ref: resourceRefs.statefulSets, facts: scaledFacts },
  daemonsets: { ref: resourceRefs.daemonSets, facts: ({ status }: Partial<DaemonSet>) => ({ status }) },
  controllerrevisions: {
    ref: resourceRefs.controllerRevisions,
    facts: (revision) => pick(revision as ControllerRevision, ["data", "revision"]),
  },
  jobs: {
    ref: resourceRefs.jobs,
    facts: ({ spec, status }: Job) => ({
      spec: {
        ...pick(spec, ["completionMode", "completions", "parallelism", "selector", "suspend"]),
        templateLabels: spec?.template.metadata?.labels,
      },
      status,
    }),
  },
  cronjobs: {
    ref: resourceRefs.cronJobs,
    facts: ({ spec, status }: Partial<CronJob>) => ({ spec: pick(spec, ["suspend"]), status }),
  },
  horizontalpodautoscalers: {
    ref: resourceRefs.horizontalPodAutoscalers,
    facts: ({ status }: Partial<HorizontalPodAutoscaler>) => ({ status: asRecorded(status, "ScaledToZero") }),
  },
  persistentvolumeclaims: {
    ref: resourceRefs.persistentVolumeClaims,
    facts: ({ spec, status }: PersistentVolumeClaim) => ({
      spec: pick(spec, ["accessModes", "storageClassName", "volumeName"]),
      status: asRecorded(status, "Unused"),
    }),
  },
  persistentvolumes: {
    ref: resourceRefs.persistentVolumes,
    facts: ({ spec, status }: PersistentVolume) => ({
      spec: {
        ...pick(spec, ["capacity", "persistentVolumeReclaimPolicy", "storageClassName"]),
        claimRef: pick(spec?.claimRef, ["apiVersion", "kind", "name", "namespace"]),
        claimRefHasUid: spec?.claimRef && spec.claimRef.uid !== undefined,
      },
      status,
    }),
  },
  clusterroles: {
    ref: resourceRefs.clusterRoles,
    facts: (role: ClusterRole) => pick(role, ["aggregationRule", "rules"]),
  },
  nodes: {
    ref: resourceRefs.nodes,
    facts: ({ spec, status }: Node) => ({
      spec: pick(spec, ["taints", "unschedulable"]),
      status: {
        conditions: status?.conditions?.map((condition) => pick(condition, ["type", "status", "reason", "message"])),
      },
    }),
  },
  replicasets: { ref: resourceRefs.replicaSets, facts: replicaSetFacts },
  pods: { ref: resourceRefs.pods, facts: podFacts },
  endpointslices: {
    ref: resourceRefs.endpointSlices,
    facts: (slice) => pick(slice as EndpointSlice, ["addressType", "endpoints", "ports"]),
  },
  endpoints: { ref: resourceRefs.endpoints, facts: ({ subsets }: Endpoints) => ({ subsets }) },
  poddisruptionbudgets: {
    ref: resourceRefs.podDisruptionBudgets,
    facts: ({ status }: PodDisruptionBudget) => ({ status }),
  },
  resourcequotas: { ref: resourceRefs.resourceQuotas, facts: ({ spec, status }: ResourceQuota) => ({ spec, status }) },
  configmaps: { ref: resourceRefs.configMaps, facts: ({ data }: ConfigMap) => ({ data }) },
  serviceaccounts: { ref: resourceRefs.serviceAccounts, facts: () => ({}) },
  namespaces: {
    ref: resourceRefs.namespaces,
    facts: ({ spec, status }: Namespace) => ({ spec, status: pick(status, ["phase"]) }),
  },
};

/** The informers that pictures are taken from. */
export function preparePictures(informers: SharedInformers): void {
  for (const { ref } of Object.values(kinds)) informers.get(ref);
  informers.get(resourceRefs.events);
}

function replicaSetFacts(set: Partial<ReplicaSet>): Facts {
  const { replicas, minReadySeconds, selector, template } = set.spec ?? {};
  const owned = (set.metadata?.ownerReferences ?? []).length > 0;
  const { observedGeneration, ...status } = set.status ?? {};
  return {
    spec: {
      replicas,
      ...(minReadySeconds === 0 ? {} : { minReadySeconds }),
      selector,
      images: template?.spec?.containers.map((container) => container.image),
      templateLabels: template?.metadata?.labels,
    },
    // The number of times that a Deployment updates its set is an implementation detail.
    status: owned ? status : { ...status, observedGeneration },
  };
}

function scaledFacts({ spec, status }: Partial<StatefulSet> | ReplicationController): Facts {
  return { spec: { replicas: spec?.replicas }, status };
}

function podFacts({ metadata, spec, status }: Pod): Facts {
  // Which of several interchangeable pods is on which node is left open.
  const hasIdentity =
    metadata?.generateName === undefined ||
    metadata.labels?.["apps.kubernetes.io/pod-index"] !== undefined ||
    controllerOf({ metadata })?.kind === "DaemonSet";
  const placed = hasIdentity ? { nodeName: spec?.nodeName } : {};
  return {
    spec: {
      ...pick(spec, ["hostname", "subdomain", "restartPolicy", "tolerations", "affinity"]),
      volumes: spec?.volumes?.filter(({ name }) => !name.startsWith("kube-api-access-")),
      containers: spec?.containers.map((container) => pick(container, ["name", "image", "env"])),
      ...placed,
    },
    status: {
      phase: status?.phase,
      conditions: (status?.conditions ?? [])
        .map((condition) => pick(condition, ["type", "status", "reason", "message"]))
        .sort((left, right) => (stableJson(left) < stableJson(right) ? -1 : 1)),
    },
  };
}

export function pick<T extends object, K extends keyof T>(
  object: T | undefined,
  keys: readonly K[],
): Partial<Pick<T, K>> {
  const result: Partial<Pick<T, K>> = {};
  for (const key of keys) if (object?.[key] !== undefined) result[key] = object[key];
  return result;
}

/** The recording is of 1.36. The condition and the generations that 1.37 adds to this status have tests of their own. */
function asRecorded(
  status: { readonly conditions?: readonly { readonly type: string }[] | null } | undefined,
  added: string,
) {
  const conditions = status?.conditions
    ?.filter(({ type }) => type !== added)
    .map((condition) => ({ ...condition, observedGeneration: undefined }));
  return (
    status && {
      ...status,
      observedGeneration: undefined,
      conditions: conditions?.length === 0 ? undefined : conditions,
    }
  );
}
