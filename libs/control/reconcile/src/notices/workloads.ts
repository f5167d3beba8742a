// Pods and workloads that wait for a component, a node or each other.
import type { Job, Pod, StatefulSet } from "@triarch/apimachinery";
import { isBeingDeleted } from "../objects.ts";
import { patienceMs, type Notice, type Surroundings } from "./notice.ts";

export function* podNotices(pod: Pod, cluster: Surroundings): Generator<Notice> {
  const { nodeName = "", schedulerName = "default-scheduler" } = pod.spec ?? {};
  if (isBeingDeleted(pod)) {
    const graceMs = 1_000 * Number(pod.metadata?.deletionGracePeriodSeconds ?? 0);
    if (graceMs === 0) return;
    const message =
      `The node ${nodeName} has not confirmed that the pod has stopped: see its kubelet's log. ` +
      "If the machine is powered off, start it, or give its Node the taint node.kubernetes.io/out-of-service";
    yield { reason: "WaitingForKubelet", message, afterMs: graceMs + patienceMs.work };
  } else if (nodeName !== "") {
    if (cluster.has("nodes", nodeName) || pod.status?.startTime !== undefined || pod.status?.phase !== "Pending")
      return;
    const message = `The node ${nodeName} does not exist, so the pod will be deleted: create it without spec.nodeName`;
    yield { reason: "NodeNotFound", message, afterMs: patienceMs.apply };
  } else {
    const scheduled = pod.status?.conditions?.find(({ type }) => type === "PodScheduled");
    if (
      (pod.spec?.schedulingGates ?? []).length > 0 ||
      (scheduled !== undefined && scheduled.reason !== "SchedulingGated")
    )
      return;
    const isDefault = schedulerName === "default-scheduler";
    const remedy = isDefault
      ? "run `triarch status`, and check that the scheduler has this profile"
      : "start it, or create the pod without spec.schedulerName";
    const message = `No scheduler named ${schedulerName} has examined the pod: ${remedy}`;
    yield { reason: "WaitingForScheduler", message, afterMs: isDefault ? patienceMs.work : patienceMs.apply };
  }
}

export function* jobNotices({ spec, status = {} }: Job): Generator<Notice> {
  if (spec?.managedBy === undefined || spec.managedBy === "kubernetes.io/job-controller" || spec.suspend === true)
    return;
  if (status.startTime !== undefined || (status.conditions ?? []).length > 0) return;
  const message = `The controller ${spec.managedBy} has not started the Job: start it, or create the Job without spec.managedBy`;
  yield { reason: "WaitingForController", message, afterMs: patienceMs.response };
}

export function* statefulSetNotices({ spec, status }: Partial<StatefulSet>): Generator<Notice> {
  const { replicas = 0, readyReplicas = 0, currentRevision, updateRevision, updatedReplicas = 0 } = status ?? {};
  const isUpdating =
    spec?.updateStrategy?.type !== "OnDelete" && (currentRevision !== updateRevision || updatedReplicas < replicas);
  const isScaling = spec?.podManagementPolicy !== "Parallel" && replicas !== spec?.replicas;
  if (readyReplicas >= replicas || !(isUpdating || isScaling)) return;
  const message =
    `The rollout waits, because ${readyReplicas} of ${replicas} pods are ready: see the events of the others. ` +
    "After you correct the template, delete the pod that is not ready";
  yield { reason: "WaitingForPod", message, afterMs: patienceMs.work };
}
