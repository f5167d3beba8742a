// What the console keeps of each object. Specs, annotations and variables are dropped here, so that no credential in
// them reaches the page. Pure.
import {
  hostAddresses,
  type DaemonSet,
  type Deployment,
  type Event,
  type Node,
  type Pod,
  type StatefulSet,
} from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import type { EventRow, NodeRow, PodRow, RolloutRow } from "@triarch/console-model";
import type { RowSource } from "../cluster/row-cache.ts";
import { containerRowsOf, podMessageOf, podStatusOf } from "./pod-status.ts";

const labelsMax = 32;
const messageLengthMax = 1_000;

export const nodeSource: RowSource<Node, NodeRow> = {
  ref: resourceRefs.nodes,
  rowOf: (node) => ({
    name: node.metadata?.name ?? "",
    isReady: node.status?.conditions?.find(({ type }) => type === "Ready")?.status === "True",
    isCordoned: node.spec?.unschedulable === true,
    zone: node.metadata?.labels?.["topology.kubernetes.io/zone"] ?? "",
    address: hostAddresses(node)[0] ?? "",
    runtime: node.status?.nodeInfo?.containerRuntimeVersion ?? "",
  }),
};

export const podSource: RowSource<Pod, PodRow> = {
  ref: resourceRefs.pods,
  rowOf: (pod) => {
    const { namespace = "", name = "", creationTimestamp, labels = {} } = pod.metadata ?? {};
    const statuses = pod.status?.containerStatuses ?? [];
    return {
      namespace,
      name,
      node: pod.spec?.nodeName ?? "",
      ...podStatusOf(pod),
      message: podMessageOf(pod),
      readyContainers: statuses.filter(({ ready }) => ready).length,
      containers: containerRowsOf(pod),
      restarts: statuses.reduce((total, { restartCount = 0 }) => total + restartCount, 0),
      createdAtMs: timeOf(creationTimestamp),
      labels: Object.entries(labels)
        .slice(0, labelsMax)
        .map(([key, value]) => `${key}=${value}`),
    };
  },
};

const deploymentSource: RowSource<Deployment, RolloutRow> = {
  ref: resourceRefs.deployments,
  rowOf: (deployment) => {
    const { spec, status = {} } = deployment;
    const counts = {
      desired: spec?.replicas ?? 1,
      updated: status.updatedReplicas ?? 0,
      ready: status.readyReplicas ?? 0,
    };
    const row = rolloutRow("deployments", deployment, counts);
    if (status.conditions?.some(({ reason }) => reason === "ProgressDeadlineExceeded"))
      return { ...row, status: "Stalled" };
    return spec?.paused === true ? { ...row, status: "Paused" } : row;
  },
};

const statefulSetSource: RowSource<StatefulSet, RolloutRow> = {
  ref: resourceRefs.statefulSets,
  rowOf: (set) =>
    rolloutRow("statefulsets", set, {
      desired: set.spec?.replicas ?? 1,
      updated: set.status?.updatedReplicas ?? 0,
      ready: set.status?.readyReplicas ?? 0,
    }),
};

const daemonSetSource: RowSource<DaemonSet, RolloutRow> = {
  ref: resourceRefs.daemonSets,
  rowOf: (set) =>
    rolloutRow("daemonsets", set, {
      desired: set.status?.desiredNumberScheduled ?? 0,
      updated: set.status?.updatedNumberScheduled ?? 0,
      ready: set.status?.numberReady ?? 0,
    }),
};

export const rolloutSources: readonly RowSource<never, RolloutRow>[] = [
  deploymentSource,
  statefulSetSource,
  daemonSetSource,
];

function rolloutRow(
  resource: RolloutRow["resource"],
  { metadata = {}, status }: Deployment | StatefulSet | DaemonSet,
  counts: Pick<RolloutRow, "desired" | "updated" | "ready">,
): RolloutRow {
  const isObserved = status?.observedGeneration === metadata.generation;
  const isComplete = isObserved && counts.updated === counts.desired && counts.ready === counts.desired;
  const { namespace = "", name = "" } = metadata;
  return { resource, namespace, name, ...counts, status: isComplete ? "Complete" : "Progressing" };
}

export const eventSource: RowSource<Event, EventRow> = {
  ref: resourceRefs.events,
  rowOf: ({ metadata, involvedObject, type, reason = "", message = "", count, series, lastTimestamp, eventTime }) => ({
    id: metadata?.uid ?? "",
    namespace: metadata?.namespace ?? "",
    object: `${involvedObject?.kind ?? ""}/${involvedObject?.name ?? ""}`,
    isWarning: type === "Warning",
    reason,
    message: message.slice(0, messageLengthMax),
    count: series?.count ?? count ?? 1,
    atMs: timeOf(series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? metadata?.creationTimestamp),
  }),
};

function timeOf(text: string | null | undefined): number {
  return Date.parse(text ?? "") || 0;
}
