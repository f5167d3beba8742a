// DaemonSet: one pod on each eligible node. Placement is repaired first; a rolling update advances on the other nodes.
import { isReady, type DaemonSet, type DaemonSetStatus, type Node, type Pod } from "@triarch/apimachinery";
import { daemonPlacement, targetNodeOf, type Placement } from "./daemon-pods.ts";
import { revisionLabel } from "./history.ts";
import { isActive, isAvailable, isBeingDeleted, shareOf } from "./objects.ts";
import { hasEnded } from "./pod-garbage.ts";
import { byCreation, compact, nameOf, untilAvailableMs } from "./workload.ts";

const burstMax = 250;

/** One round of a DaemonSet. */
export interface DaemonSetPlan {
  /** Names of the nodes that get a pod of the current revision. */
  readonly createOn: readonly string[];
  readonly remove: readonly Pod[];
  /** Pods that ended and must be deleted before they are replaced. The caller applies a back-off. */
  readonly ended: readonly Pod[];
  /** Old pods that are replaced outside the budget because they are not ready. The caller confirms that first. */
  readonly presumedUnready: readonly Pod[];
  readonly status: DaemonSetStatus;
  readonly againAfterMs: number | undefined;
}

/** One node with its pods, oldest first. */
interface Slot {
  readonly nodeName: string;
  readonly placement: Placement;
  readonly pods: readonly Pod[];
  /** The active pods that stay. Only a surge keeps both. */
  readonly current: Pod | undefined;
  readonly old: Pod | undefined;
}

interface Changes {
  readonly createOn: string[];
  readonly remove: Pod[];
}

type Availability = (pod: Pod | undefined) => boolean;

/** @param observed the set's own pods, all nodes, and the hash of the current revision */
export function planDaemonSet(
  set: DaemonSet,
  observed: { readonly pods: readonly Pod[]; readonly nodes: readonly Node[]; readonly hash: string },
  nowMs: number,
): DaemonSetPlan {
  const { minReadySeconds = 0, updateStrategy } = set.spec ?? {};
  const rolls = updateStrategy?.type !== "OnDelete";
  const { maxSurge = 0, maxUnavailable = 1 } = updateStrategy?.rollingUpdate ?? {};
  const surges = rolls && shareOf(maxSurge, 1, Math.ceil) > 0;
  const available: Availability = (pod) => pod !== undefined && isAvailable(pod, minReadySeconds, nowMs);
  const isCurrent = (pod: Pod): boolean => pod.metadata?.labels?.[revisionLabel] === observed.hash;
  const byNode = Map.groupBy(
    observed.pods.filter((pod) => !(hasEnded(pod) && isBeingDeleted(pod))),
    targetNodeOf,
  );
  const placementOf = daemonPlacement(set);
  const slots = observed.nodes
    .map((node): Slot => {
      const [nodeName, placement] = [nameOf(node), placementOf(node)];
      const pods = (byNode.get(nodeName) ?? []).sort(byCreation);
      byNode.delete(nodeName);
      const kept = placement === "remove" ? [] : pods.filter(isActive).slice(0, surges ? undefined : 1);
      return { nodeName, placement, pods, current: kept.find(isCurrent), old: kept.find((pod) => !isCurrent(pod)) };
    })
    .sort((left, right) => (left.nodeName < right.nodeName ? -1 : 1));
  const wanted = slots.filter((slot) => slot.placement === "run");
  const changes: Changes = {
    createOn: wanted.filter((slot) => slot.pods.length === 0).map((slot) => slot.nodeName),
    remove: [
      ...slots.flatMap(({ pods, current, old }) => pods.filter((pod) => pod !== current && pod !== old)),
      // Pinned to a node that no longer exists. The pod garbage collector removes the bound ones.
      ...[...byNode.values()].flat().filter((pod) => !pod.spec?.nodeName),
    ].filter(isActive),
  };
  const budget = Math.max(1, shareOf(surges ? maxSurge : maxUnavailable, wanted.length, Math.ceil));
  const updatable = slots.filter((slot) => slot.placement === "run" || slot.old !== undefined);
  if (rolls) (surges ? surge : replaceInPlace)(updatable, budget, available, changes);
  const createOn = changes.createOn.slice(0, burstMax);
  const remove = changes.remove.slice(0, burstMax);
  const isReplaced = (pod: Pod): boolean => remove.includes(pod) || createOn.includes(targetNodeOf(pod));
  return {
    createOn,
    remove,
    presumedUnready: slots.flatMap(({ old }) => (old !== undefined && !isReady(old) && isReplaced(old) ? old : [])),
    ended: slots.flatMap((slot) => slot.pods.filter(hasEnded)).slice(0, burstMax),
    status: statusOf(set, slots, available, isCurrent),
    againAfterMs: untilAvailableMs(observed.pods, minReadySeconds, nowMs),
  };
}

/** Deletes old pods: the unavailable ones at once, the others while fewer than `budget` nodes are unavailable. */
function replaceInPlace(slots: readonly Slot[], budget: number, available: Availability, changes: Changes): void {
  let unavailable = slots.filter((slot) => !available(slot.current ?? slot.old)).length;
  for (const { old } of slots) {
    if (old !== undefined && (!available(old) || unavailable++ < budget)) changes.remove.push(old);
  }
}

/** Starts the new pod beside the old one on at most `budget` nodes. A node whose old pod is unavailable does not wait. */
function surge(slots: readonly Slot[], budget: number, available: Availability, changes: Changes): void {
  let surging = slots.filter((slot) => slot.old !== undefined && slot.pods.length > 1).length;
  for (const { nodeName, placement, pods, current, old } of slots) {
    if (old === undefined) continue;
    if (current !== undefined) {
      if (available(current) || !isReady(old)) changes.remove.push(old);
    } else if (placement === "run" && pods.length === 1 && (!available(old) || surging++ < budget)) {
      changes.createOn.push(nodeName);
    }
  }
}

function statusOf(
  set: DaemonSet,
  slots: readonly Slot[],
  available: Availability,
  isCurrent: (pod: Pod) => boolean,
): DaemonSetStatus {
  const wanted = slots.filter((slot) => slot.placement === "run");
  const scheduled = wanted.flatMap((slot) => slot.pods.slice(0, 1));
  const numberAvailable = scheduled.filter(available).length;
  return compact({
    ...set.status,
    observedGeneration: set.metadata?.generation,
    desiredNumberScheduled: wanted.length,
    currentNumberScheduled: scheduled.length,
    numberMisscheduled: slots.filter((slot) => slot.placement !== "run" && slot.pods.length > 0).length,
    numberReady: scheduled.filter(isReady).length,
    updatedNumberScheduled: scheduled.filter(isCurrent).length || undefined,
    numberAvailable: numberAvailable || undefined,
    numberUnavailable: wanted.length - numberAvailable || undefined,
  });
}
