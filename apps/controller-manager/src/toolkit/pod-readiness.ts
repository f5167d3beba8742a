import type { Pod } from "@triarch/apimachinery";
import { objectKey, resourceRefs, splitKey } from "@triarch/client";
import { notReadyConditions } from "@triarch/reconcile";
import { nowOf, referenceTo, type ControllerContext } from "../controller.ts";
import { ignore } from "./errors.ts";

/** For a pod whose kubelet is silent. @param precondition makes the write fail if the pod has changed */
export async function markNotReady(
  { client, clock }: ControllerContext,
  recorder: ReturnType<ControllerContext["recorder"]>,
  pod: Pod,
  precondition: { readonly resourceVersion?: string | undefined } = {},
): Promise<void> {
  const conditions = notReadyConditions(pod, nowOf(clock));
  if (conditions === undefined) return;
  const patch = { metadata: { uid: pod.metadata?.uid, ...precondition }, status: { conditions } };
  const marked = await client
    .patch(resourceRefs.pods, splitKey(objectKey(pod)), patch, { type: "strategic", subresource: "status" })
    .catch(ignore(404, 409));
  if (marked !== undefined)
    recorder.event(referenceTo(pod, "v1", "Pod"), "Warning", "NodeNotReady", "Node is not ready");
}
