// A ReplicaSet or a Job replaces a pod as soon as it is terminating, and a rollout even earlier. With node failover they
// wait while a pod with the same single-writer claim is on a node that cannot confirm its end, whatever deleted that pod.
// The wait ends when the pod does: through its kubelet, a proof, the out-of-service taint or a forced deletion.
import type { Node, Pod } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { claimsOf } from "@triarch/failover";
import { hasEnded, nameOf, nodeReadiness } from "@triarch/reconcile";
import type { ControllerContext } from "../controller.ts";
import type { OwnerControl } from "../toolkit/owner-control.ts";
import { LostPods } from "./lost-pods.ts";

/** The pod that is awaited can belong to another owner, whose events do not reach the one that waits. */
export const gatePollMs = 2_000;
/** A StatefulSet waits for the pod of the same name anyway. */
const waitingKinds = ["ReplicaSet", "ReplicationController", "Job", "StatefulSet"];

/** @returns whether the pods, which are of one template, must not be created yet */
export type SuccessorGate = (control: OwnerControl, pods: readonly Pod[]) => boolean;

export function successorGate(context: ControllerContext): SuccessorGate {
  if (context.options.nodeFailoverMs === undefined) return () => false;
  const { informers } = context;
  const lostPods = new LostPods(context);
  const nodes = informers.get<Node>(resourceRefs.nodes).lister;
  const podsUsing = informers.index<Pod>(resourceRefs.pods, "named-claims", claimsOf);

  function mayStillWrite(pod: Pod, claim: string): boolean {
    const node = nodes.get(pod.spec?.nodeName ?? "");
    if (node === undefined || nodeReadiness(node) === "True" || hasEnded(pod)) return false;
    return lostPods.exclusiveClaims(pod).includes(claim);
  }

  return (control, [successor]) => {
    if (successor === undefined) return false;
    for (const claim of claimsOf(successor)) {
      const writer = podsUsing(claim).find((pod) => mayStillWrite(pod, claim));
      if (writer === undefined) continue;
      const cause = `${nameOf(writer)} may still write to the claim ${claim} on ${writer.spec?.nodeName}, which is not ready`;
      control.event("Warning", "NotFenced", `No pod is created, because ${cause}`);
      return true;
    }
    return false;
  };
}

/** Whether a controller of this kind starts no successor beside a terminating pod that must not run twice. */
export function awaitsPredecessor(ownerKind: string): boolean {
  return waitingKinds.includes(ownerKind);
}
