import type { Deployment, ReplicaSet } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { objectKey, resourceRefs } from "@triarch/client";
import { nameOf, planDeployment, revisionAnnotation, type DeploymentAction } from "@triarch/reconcile";
import { nowOf, type Controller, type ControllerContext } from "../controller.ts";
import { hasCode, isNamespaceTerminating } from "../toolkit/errors.ts";
import type { OwnerControl } from "../toolkit/owner-control.ts";
import { ownerController } from "../toolkit/owner-controller.ts";

const ref = resourceRefs.replicaSets;

/** Rolls Deployments out by creating and scaling ReplicaSets. */
export function deploymentController(context: ControllerContext): Controller {
  const sets = context.informers.get<ReplicaSet>(ref).lister;
  return ownerController<Deployment>(context, {
    name: "deployment",
    ref: resourceRefs.deployments,
    dependents: [ref],
    selectorOf: (deployment) => deployment.spec?.selector,
    async reconcile(deployment, control) {
      const owned = await control.claim<ReplicaSet>(ref, deployment.spec?.selector);
      const { actions, status, againAfterMs } = planDeployment(deployment, owned, nowOf(context.clock));
      if (actions.some((action) => action.kind === "create" && sets.get(objectKey(action.set)) !== undefined)) {
        // The name belongs to another template or owner. The count is part of the hash.
        return control.updateStatus({ ...deployment.status, collisionCount: (status.collisionCount ?? 0) + 1 });
      }
      const written = new Map<ReplicaSet, ReplicaSet>();
      for (const action of actions) await apply(control, action, written);
      // Written through the status subresource, the annotation does not raise the generation.
      const revision = actions.find((action) => action.kind === "setRevision")?.revision;
      await control.updateStatus(status, revision === undefined ? undefined : { [revisionAnnotation]: revision });
      return againAfterMs;
    },
  });
}

/** @param written the newer versions of the sets that earlier actions of this plan changed */
async function apply(
  control: OwnerControl,
  action: DeploymentAction,
  written: Map<ReplicaSet, ReplicaSet>,
): Promise<void> {
  if (action.kind === "create") await createSet(control, action.set);
  if (action.kind === "remove") await control.delete(ref, action.set);
  if (action.kind !== "scale" && action.kind !== "annotate") return;
  const { set, annotations } = action;
  const resourceVersion = (written.get(set) ?? set).metadata?.resourceVersion;
  const spec = action.kind === "scale" ? { replicas: action.to } : { minReadySeconds: action.minReadySeconds };
  written.set(set, await control.patch(ref, set, { metadata: { resourceVersion, annotations }, spec }));
  if (action.kind === "scale") recordScaling(control, action);
}

async function createSet(control: OwnerControl, set: ReplicaSet): Promise<void> {
  try {
    await control.create(ref, set);
    recordScaling(control, { set, from: 0, to: set.spec?.replicas ?? 0 });
  } catch (error) {
    if (!hasCode(error, 409) && !isNamespaceTerminating(error)) {
      control.event(
        "Warning",
        "ReplicaSetCreateError",
        `Failed to create new replica set "${nameOf(set)}": ${messageOf(error)}`,
      );
    }
    throw error;
  }
}

function recordScaling(control: OwnerControl, { set, from, to }: { set: ReplicaSet; from: number; to: number }): void {
  if (from === to) return;
  control.event(
    "Normal",
    "ScalingReplicaSet",
    `Scaled ${to > from ? "up" : "down"} replica set ${nameOf(set)} from ${from} to ${to}`,
  );
}
