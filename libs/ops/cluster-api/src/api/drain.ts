// Drains a node through the Eviction API, one step at a time. A step never waits for a pod, so a leader task can repeat it.
import type { Node, Pod } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { messageOf } from "@triarch/reporting";
import { listObjects } from "./list-objects.ts";
import { hasStatus, ifExists, objectKey } from "./objects.ts";

export interface RemainingPod {
  readonly namespace: string;
  readonly name: string;
  /** `terminating`: it was evicted. `budget`: a disruption budget forbids it now. `queued`: a later step tries it. */
  readonly reason: "terminating" | "budget" | "failed" | "queued";
  readonly message: string;
  /** What its eviction returned, for `budget` and `failed`. */
  readonly error?: unknown;
}

/** Evictions are sent in batches. When a step has taken this long, the rest are left to the next one. */
const evictionsInFlightMax = 16;
const stepMsMax = 5_000;

/** Cordons the node and tries each eviction once. @returns the pods that remain; none if it is drained or does not exist */
export async function drainStep(kube: KubeClient, nodeName: string, clock: Clock): Promise<readonly RemainingPod[]> {
  return (await setUnschedulable(kube, nodeName, true)) ? evictPods(kube, nodeName, clock) : [];
}

/** Tries to evict each pod of a cordoned node once. @returns the pods that remain */
export async function evictPods(kube: KubeClient, nodeName: string, clock: Clock): Promise<readonly RemainingPod[]> {
  const listed = await listObjects<Pod>(kube, resourceRefs.pods, { fieldSelector: `spec.nodeName=${nodeName}` });
  const pods = listed.filter(needsEviction);
  const deadlineMs = clock.monotonicMs() + stepMsMax;
  const remaining: RemainingPod[] = [];
  for (let offset = 0; offset < pods.length; offset += evictionsInFlightMax) {
    const batch = pods.slice(offset, offset + evictionsInFlightMax);
    if (clock.monotonicMs() > deadlineMs)
      remaining.push(...batch.map((pod) => remains(pod, "queued", "not tried yet")));
    else remaining.push(...(await Promise.all(batch.map((pod) => evict(kube, pod)))).flat());
  }
  return remaining;
}

/** Cordons or uncordons a node. @returns false if it does not exist */
export async function setUnschedulable(kube: KubeClient, nodeName: string, unschedulable: boolean): Promise<boolean> {
  const key = objectKey(nodeName);
  const node = await ifExists(kube.get<Node>(resourceRefs.nodes, key));
  if (node === undefined) return false;
  if ((node.spec?.unschedulable === true) === unschedulable) return true;
  return (
    (await ifExists(kube.patch(resourceRefs.nodes, key, { spec: { unschedulable } }, { type: "merge" }))) !== undefined
  );
}

/** A DaemonSet would put its pod back, a mirror pod belongs to the kubelet, and a pod that has finished runs nothing. */
function needsEviction({ metadata, status }: Pod): boolean {
  const controller = metadata?.ownerReferences?.find((owner) => owner.controller === true);
  const isMirror = metadata?.annotations?.["kubernetes.io/config.mirror"] !== undefined;
  return controller?.kind !== "DaemonSet" && !isMirror && status?.phase !== "Succeeded" && status?.phase !== "Failed";
}

/** The uid keeps a StatefulSet's next pod of that name from being evicted in its place. @returns the pod, unless it is gone */
async function evict(kube: KubeClient, pod: Pod): Promise<readonly RemainingPod[]> {
  const { namespace = "", name = "", uid, deletionTimestamp } = pod.metadata ?? {};
  const terminating = [remains(pod, "terminating", "terminating")];
  if (deletionTimestamp !== undefined) return terminating;
  const body = {
    apiVersion: "policy/v1",
    kind: "Eviction",
    metadata: { namespace, name },
    deleteOptions: { preconditions: { uid } },
  };
  try {
    await kube.createSubresource(resourceRefs.pods, { namespace, name }, "eviction", body);
    return terminating;
  } catch (error) {
    if (hasStatus(error, 404)) return [];
    return [{ ...remains(pod, hasStatus(error, 429) ? "budget" : "failed", messageOf(error)), error }];
  }
}

function remains({ metadata }: Pod, reason: RemainingPod["reason"], message: string): RemainingPod {
  return { namespace: metadata?.namespace ?? "", name: metadata?.name ?? "", reason, message };
}
