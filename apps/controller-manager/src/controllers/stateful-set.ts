import {
  isReady,
  type ControllerRevision,
  type PersistentVolumeClaim,
  type Pod,
  type StatefulSet,
} from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { type Lister, objectKey, resourceRefs } from "@triarch/client";
import {
  controllerOf,
  identityLabels,
  isBeingDeleted,
  isCondemned,
  nameOf,
  ordinalOf,
  planClaimOwners,
  planStatefulSet,
  revisionLabel,
  statefulClaims,
  withSelectorLabels,
} from "@triarch/reconcile";
import type { Controller, ControllerContext } from "../controller.ts";
import { settleAll } from "../toolkit/errors.ts";
import { pruneRevisions, recordRevision } from "../toolkit/history-control.ts";
import type { OwnerControl } from "../toolkit/owner-control.ts";
import { ownerController } from "../toolkit/owner-controller.ts";
import { inBatches, slowStart } from "../toolkit/pod-control.ts";

const { pods: podRef, persistentVolumeClaims: claimRef, controllerRevisions: revisionRef } = resourceRefs;
const hashLabel = "controller.kubernetes.io/hash";

interface Round {
  readonly set: StatefulSet;
  readonly control: OwnerControl;
  readonly claims: Lister<PersistentVolumeClaim>;
}

/** Keeps the numbered pods of each StatefulSet, and their claims. */
export function statefulSetController(context: ControllerContext): Controller {
  const claims = context.informers.get<PersistentVolumeClaim>(claimRef);

  async function reconcile(set: StatefulSet, control: OwnerControl): Promise<number | void> {
    const history = await control.claim<ControllerRevision>(revisionRef, set.spec?.selector);
    const update = await recordRevision(context, control, { owner: set, history, hashLabel });
    const current = history.find((revision) => nameOf(revision) === set.status?.currentRevision) ?? update;
    const pods = await control.claim<Pod>(podRef, set.spec?.selector, { isMember: (pod) => ordinalOf(set, pod) >= 0 });
    const plan = planStatefulSet(set, pods, { current, update }, context.clock.nowMs());
    await control.updateStatus(plan.status);
    if (isBeingDeleted(set)) return;
    const round = { set, control, claims: claims.lister };
    // Claim ownership must be right before a condemned pod is deleted.
    await inBatches(pods, (pod) => repairPod(round, pod));
    await settleAll([
      slowStart(plan.create, (pod) => recorded(round, "Create", pod, createPod(round, pod))),
      inBatches(plan.remove, (pod) => recorded(round, "Delete", pod, deletePod(round, pod))),
    ]);
    const used = new Set([
      nameOf(current),
      nameOf(update),
      ...pods.map((pod) => pod.metadata?.labels?.[revisionLabel]),
    ]);
    await pruneRevisions(
      control,
      set,
      history.filter((revision) => !used.has(nameOf(revision))),
    );
    return plan.againAfterMs;
  }

  const ref = resourceRefs.statefulSets;
  const selectorOf = (set: StatefulSet) => set.spec?.selector;
  const controller = ownerController(context, {
    name: "statefulset",
    ref,
    dependents: [podRef, revisionRef],
    selectorOf,
    reconcile,
  });
  // A pod or claim of any owner may have been blocking a name that a set needs.
  const setsOf = context.informers.selecting(ref, selectorOf);
  for (const blocker of [podRef, claimRef]) {
    context.informers.get(blocker).onChange(({ type, object }) => {
      if (type === "deleted") for (const set of setsOf(object)) controller.queue.add(objectKey(set));
    });
  }
  return controller;
}

async function createPod(round: Round, pod: Pod): Promise<void> {
  for (const wanted of statefulClaims(round.set, pod)) {
    const claim = round.claims.get(objectKey(wanted));
    if (claim === undefined) await createClaim(round, pod, wanted);
    // A claim that the ordinal's previous pod owns is about to be collected.
    else if (isBeingDeleted(claim) || isOwnedByPod(claim, pod))
      throw new Error(`pvc ${nameOf(claim)} is being deleted`);
  }
  await round.control.create(podRef, pod);
}

function isOwnedByPod(claim: PersistentVolumeClaim, pod: Pod): boolean {
  const owner = controllerOf(claim);
  return owner?.kind === "Pod" && owner.name === nameOf(pod);
}

async function createClaim({ set, control }: Round, pod: Pod, wanted: PersistentVolumeClaim): Promise<void> {
  const claim = withSelectorLabels(set, wanted);
  const ownerReferences = planClaimOwners(set, pod, claim) ?? claim.metadata?.ownerReferences ?? [];
  await control.create(claimRef, { ...claim, metadata: { ...claim.metadata, ownerReferences } });
  control.event(
    "Normal",
    "SuccessfulCreate",
    `Create Claim ${nameOf(claim)} Pod ${nameOf(pod)} in StatefulSet ${nameOf(set)} success`,
  );
}

/** Restores an existing pod's identity labels, its missing claims, and the owners of its claims. */
async function repairPod(round: Round, pod: Pod): Promise<void> {
  const { set, control, claims } = round;
  const stays = !isBeingDeleted(pod) && !isCondemned(set, pod);
  for (const wanted of statefulClaims(set, pod)) {
    const claim = claims.get(objectKey(wanted));
    if (claim === undefined) {
      if (stays && pod.status?.phase === "Pending") await createClaim(round, pod, wanted);
      continue;
    }
    const ownerReferences = planClaimOwners(set, pod, claim);
    if (ownerReferences === undefined) continue;
    await control.confirmOwner();
    const update = control.update(claimRef, { ...claim, metadata: { ...claim.metadata, ownerReferences } });
    await (stays ? recorded(round, "Update", pod, update) : update);
  }
  const labels = identityLabels(set, ordinalOf(set, pod));
  if (stays && Object.entries(labels).some(([key, value]) => pod.metadata?.labels?.[key] !== value)) {
    await recorded(round, "Update", pod, control.patch(podRef, pod, { metadata: { labels } }));
  }
}

/** A Parallel set replaces unready pods without a budget, so the API server must confirm that they still are unready. */
function deletePod({ set, control }: Round, pod: Pod): Promise<unknown> {
  const isUnbudgeted = set.spec?.podManagementPolicy === "Parallel" && !isReady(pod) && !isCondemned(set, pod);
  return isUnbudgeted ? control.deleteUnchanged(podRef, pod) : control.delete(podRef, pod);
}

/** @param request resolves with false if it had no effect */
async function recorded({ set, control }: Round, verb: string, pod: Pod, request: Promise<unknown>): Promise<void> {
  const subject = `${verb} Pod ${nameOf(pod)} in StatefulSet ${nameOf(set)}`;
  try {
    if ((await request) !== false) control.event("Normal", `Successful${verb}`, `${subject} successful`);
  } catch (error) {
    control.event("Warning", `Failed${verb}`, `${subject} failed error: ${messageOf(error)}`);
    throw error;
  }
}
