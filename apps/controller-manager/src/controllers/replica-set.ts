// ReplicaSets and ReplicationControllers, which differ only in the form of their selector and status.
import type { Pod, ReplicaSet, ReplicaSetStatus, ReplicationController } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { resourceRefs } from "@triarch/client";
import { planReplicaSet, podFromTemplate, type Now } from "@triarch/reconcile";
import { nowOf, type Controller, type ControllerContext } from "../controller.ts";
import type { OwnerControl } from "../toolkit/owner-control.ts";
import { ownerController } from "../toolkit/owner-controller.ts";
import { createPods, deletePods } from "../toolkit/pod-control.ts";

/** Keeps `spec.replicas` pods of each ReplicaSet. */
export function replicaSetController(context: ControllerContext): Controller {
  return ownerController<ReplicaSet>(context, {
    name: "replicaset",
    ref: resourceRefs.replicaSets,
    dependents: [resourceRefs.pods],
    selectorOf: (set) => set.spec?.selector,
    reconcile: (set, control) =>
      replicate(set, control, nowOf(context.clock), (status) => control.updateStatus(status)),
  });
}

/** Keeps `spec.replicas` pods of each ReplicationController. */
export function replicationController(context: ControllerContext): Controller {
  const selectorOf = ({ spec }: ReplicationController) => ({ matchLabels: spec?.selector ?? {} });
  return ownerController<ReplicationController>(context, {
    name: "replication",
    ref: resourceRefs.replicationControllers,
    dependents: [resourceRefs.pods],
    selectorOf,
    reconcile(owner, control) {
      const set = { ...owner, spec: { ...owner.spec, selector: selectorOf(owner) } };
      return replicate(set, control, nowOf(context.clock), (status) =>
        control.updateStatus({ ...status, terminatingReplicas: undefined }),
      );
    },
  });
}

async function replicate(
  set: ReplicaSet,
  control: OwnerControl,
  now: Now,
  writeStatus: (status: ReplicaSetStatus) => Promise<void>,
): Promise<number | undefined> {
  const pods = await control.claim<Pod>(resourceRefs.pods, set.spec?.selector);
  const plan = planReplicaSet(set, pods, now);
  try {
    await createPods(control, new Array<Pod>(plan.createCount).fill(podFromTemplate(set, set.spec?.template)));
    await deletePods(control, plan.remove);
  } catch (error) {
    const failure = { reason: plan.createCount > 0 ? "FailedCreate" : "FailedDelete", message: messageOf(error) };
    await writeStatus(planReplicaSet(set, pods, now, failure).status);
    throw error;
  }
  await writeStatus(plan.status);
  return plan.againAfterMs;
}
