// Drains a node through the Eviction API, one step at a time. A step never waits for a pod, so a leader task can repeat it.
import type { Node, Pod } from "@triarch/apimachinery";
import { callApi, objectPath, type Topology } from "@triarch/data-dir";
import { messageOf } from "@triarch/operation";
import { HttpFailure } from "@triarch/supervisor";
import { listObjects } from "./list-objects.ts";

export interface RemainingPod {
  readonly namespace: string;
  readonly name: string;
  /** `terminating`: it was evicted. `budget`: a disruption budget forbids it now. `queued`: a later step tries it. */
  readonly reason: "terminating" | "budget" | "failed" | "queued";
  readonly message: string;
}

const timeoutMs = 3_000;
/** Evictions are sent in batches. When a step has taken this long, the rest are left to the next one. */
const evictionsInFlightMax = 16;
const stepMsMax = 5_000;

/** Cordons the node and tries each eviction once. @returns the pods that remain; none if it is drained or does not exist */
export async function drainStep(topology: Topology, nodeName: string): Promise<readonly RemainingPod[]> {
  if (!(await setUnschedulable(topology, nodeName, true))) return [];
  const pods = (await listObjects<Pod>(topology, "/api/v1/pods", `spec.nodeName=${nodeName}`)).filter(needsEviction);
  const deadlineMs = performance.now() + stepMsMax;
  const remaining: RemainingPod[] = [];
  for (let offset = 0; offset < pods.length; offset += evictionsInFlightMax) {
    const batch = pods.slice(offset, offset + evictionsInFlightMax);
    if (performance.now() > deadlineMs) remaining.push(...batch.map((pod) => remains(pod, "queued", "not tried yet")));
    else remaining.push(...(await Promise.all(batch.map((pod) => evict(topology, pod)))).flat());
  }
  return remaining;
}

/** Cordons or uncordons a node. @returns false if it does not exist */
export async function setUnschedulable(topology: Topology, nodeName: string, unschedulable: boolean): Promise<boolean> {
  const path = objectPath("/api/v1/nodes", nodeName);
  const node = await callApi<Node>(topology, path, { timeoutMs });
  if (node === undefined) return false;
  if ((node.spec?.unschedulable === true) === unschedulable) return true;
  const patch = { method: "PATCH", contentType: "application/merge-patch+json", timeoutMs } as const;
  return (await callApi(topology, path, { ...patch, body: { spec: { unschedulable } } })) !== undefined;
}

/** A DaemonSet would put its pod back, a mirror pod belongs to the kubelet, and a pod that has finished runs nothing. */
export function needsEviction({ metadata, status }: Pod): boolean {
  const controller = metadata?.ownerReferences?.find((owner) => owner.controller === true);
  const isMirror = metadata?.annotations?.["kubernetes.io/config.mirror"] !== undefined;
  return controller?.kind !== "DaemonSet" && !isMirror && status?.phase !== "Succeeded" && status?.phase !== "Failed";
}

/** The uid keeps a StatefulSet's next pod of that name from being evicted in its place. @returns the pod, unless it is gone */
async function evict(topology: Topology, pod: Pod): Promise<readonly RemainingPod[]> {
  const { namespace, name, uid, deletionTimestamp } = pod.metadata ?? {};
  const terminating = [remains(pod, "terminating", "terminating")];
  if (deletionTimestamp !== undefined) return terminating;
  const body = {
    apiVersion: "policy/v1",
    kind: "Eviction",
    metadata: { namespace, name },
    deleteOptions: { preconditions: { uid } },
  };
  try {
    const path = `/api/v1/namespaces/${namespace}/pods/${name}/eviction`;
    return (await callApi(topology, path, { body, timeoutMs })) === undefined ? [] : terminating;
  } catch (error) {
    const isBudget = error instanceof HttpFailure && error.statusCode === 429;
    return [remains(pod, isBudget ? "budget" : "failed", messageOf(error))];
  }
}

function remains({ metadata }: Pod, reason: RemainingPod["reason"], message: string): RemainingPod {
  return { namespace: metadata?.namespace ?? "", name: metadata?.name ?? "", reason, message };
}
