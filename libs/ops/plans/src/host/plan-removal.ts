// A host that the cluster no longer has stops its pods, because nothing could stop them later (ADR 23).
import { isStarted } from "../model/observed.ts";
import { blocked, starting, type HostPlan, type HostView } from "../model/plan.ts";

export function planRemoval({ desired, observed }: HostView): HostPlan | undefined {
  const { name, role, membership, mustConfirm } = desired;
  const { hasStoppedPods, groups, peers = [] } = observed;
  if (hasStoppedPods === undefined) return undefined;
  const isServed = peers.some(({ hasQuorum }) => hasQuorum);
  const isRemoved =
    role === "server" ? membership.kind === "removed" : observed.isRemoved === true && !isServed && !mustConfirm;
  if (isRemoved && !hasStoppedPods) {
    return isStarted(groups.node)
      ? starting("stopping its kubelet", { kind: "stop", group: "node" })
      : starting("stopping its pods", { kind: "stop-pods" });
  }
  // A server exits in a later step. An agent stays, because a restore can make it a member again.
  if (role === "server" || !hasStoppedPods || isServed) return undefined;
  const remedy = "start it with --join and a new --token to add it again";
  return blocked("removed", `host ${name} was removed from the cluster, and has stopped its pods`, remedy);
}
