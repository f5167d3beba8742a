// StatefulSet: create in ascending order, scale down and update in descending order. OrderedReady takes one step at a
// time and waits for availability; Parallel waits only during an update.
import {
  isReady,
  type ControllerRevision,
  type Pod,
  type StatefulSet,
  type StatefulSetStatus,
} from "@triarch/apimachinery";
import { revisionLabel } from "./history.ts";
import { isAvailable, isBeingDeleted, shareOf } from "./objects.ts";
import { hasEnded } from "./pod-garbage.ts";
import { burstReplicasMax } from "./replica-set.ts";
import { isCondemned, ordinalOf, statefulPod } from "./stateful-pods.ts";
import { compact, nameOf, untilAvailableMs } from "./workload.ts";

/** `current` is what the pods ran before the rollout began; `update` is the set's template. */
export interface StatefulRevisions {
  readonly current: ControllerRevision;
  readonly update: ControllerRevision;
}

/** One round of a StatefulSet. */
export interface StatefulSetPlan {
  readonly create: readonly Pod[];
  readonly remove: readonly Pod[];
  readonly status: StatefulSetStatus;
  readonly againAfterMs: number | undefined;
}

type Steps = Pick<StatefulSetPlan, "create" | "remove">;
type Health = (pod: Pod) => boolean;

/** @param pods the set's own pods */
export function planStatefulSet(
  set: StatefulSet,
  pods: readonly Pod[],
  revisions: StatefulRevisions,
  nowMs: number,
): StatefulSetPlan {
  const minReadySeconds = set.spec?.minReadySeconds ?? 0;
  const healthy: Health = (pod) =>
    pod.status?.phase === "Running" && !isBeingDeleted(pod) && isAvailable(pod, minReadySeconds, nowMs);
  const { create, remove } = steps(set, pods, revisions, healthy);
  return {
    create,
    remove: [...new Set(remove)].filter((pod) => !isBeingDeleted(pod)).slice(0, burstReplicasMax),
    status: statusOf(set, pods, revisions, nowMs),
    againAfterMs: untilAvailableMs(pods, minReadySeconds, nowMs),
  };
}

function steps(set: StatefulSet, pods: readonly Pod[], revisions: StatefulRevisions, healthy: Health): Steps {
  const { replicas = 1, ordinals, podManagementPolicy } = set.spec ?? {};
  const ordered = podManagementPolicy !== "Parallel";
  const byOrdinal = new Map(pods.map((pod) => [ordinalOf(set, pod), pod]));
  const create: Pod[] = [];
  const remove: Pod[] = [];
  for (let position = 0; position < replicas && create.length < burstReplicasMax; position++) {
    const ordinal = (ordinals?.start ?? 0) + position;
    const pod = byOrdinal.get(ordinal);
    if (pod === undefined)
      create.push(statefulPod(set, ordinal, ordinal < firstCreatedUpdated(set) ? revisions.current : revisions.update));
    else if (hasEnded(pod)) remove.push(pod);
    if (ordered && (pod === undefined || !healthy(pod))) return { create, remove };
  }
  const descending = [...byOrdinal].sort(([left], [right]) => right - left).map(([, pod]) => pod);
  const condemned = descending.filter((pod) => isCondemned(set, pod));
  const [highest, ...lower] = condemned;
  if (ordered && highest !== undefined)
    return { create, remove: healthy(highest) || lower.every(healthy) ? [highest] : [] };
  const members = descending.filter((pod) => !isCondemned(set, pod));
  return { create, remove: [...remove, ...condemned, ...toUpdate(set, members, revisions.update, healthy)] };
}

/** Ordinals below this one stay at the current revision. */
function firstUpdated({ spec }: StatefulSet): number {
  return (spec?.ordinals?.start ?? 0) + (spec?.updateStrategy?.rollingUpdate?.partition ?? 0);
}

/** Without `rollingUpdate`, a lost pod that the rollout has not reached returns at the current revision. */
function firstCreatedUpdated(set: StatefulSet): number {
  const { updateStrategy, ordinals } = set.spec ?? {};
  if (updateStrategy?.type !== "RollingUpdate" || updateStrategy.rollingUpdate !== undefined) return firstUpdated(set);
  return (ordinals?.start ?? 0) + (set.status?.currentReplicas ?? 0);
}

/** The outdated pods to delete now. `members` is in descending order. */
function toUpdate(set: StatefulSet, members: readonly Pod[], update: ControllerRevision, healthy: Health): Pod[] {
  const { replicas = 1, updateStrategy } = set.spec ?? {};
  if (updateStrategy?.type === "OnDelete") return [];
  const budget = Math.max(1, shareOf(updateStrategy?.rollingUpdate?.maxUnavailable ?? 1, replicas, Math.floor));
  const outdated = members.filter((pod) => ordinalOf(set, pod) >= firstUpdated(set) && !isAt(pod, update));
  const unavailable = replicas - members.filter(healthy).length;
  return [
    // Replacing a broken pod costs no availability, so it needs no budget. A Parallel set recovers from a bad revision so.
    ...outdated.filter((pod) => !healthy(pod)),
    ...outdated.filter(healthy).slice(0, Math.max(0, budget - unavailable)),
  ];
}

function isAt(pod: Pod, revision: ControllerRevision): boolean {
  return !isBeingDeleted(pod) && pod.metadata?.labels?.[revisionLabel] === nameOf(revision);
}

function statusOf(
  set: StatefulSet,
  pods: readonly Pod[],
  revisions: StatefulRevisions,
  nowMs: number,
): StatefulSetStatus {
  const { replicas = 1, minReadySeconds = 0 } = set.spec ?? {};
  const ready = pods.filter((pod) => pod.status?.phase === "Running" && isReady(pod));
  const updated = pods.filter((pod) => isAt(pod, revisions.update));
  const complete = [pods, ready, updated].every((group) => group.length === replicas);
  const current = complete ? revisions.update : revisions.current;
  return compact({
    ...set.status,
    observedGeneration: set.metadata?.generation,
    collisionCount: set.status?.collisionCount ?? 0,
    replicas: pods.length,
    readyReplicas: ready.length || undefined,
    availableReplicas: ready.filter((pod) => isAvailable(pod, minReadySeconds, nowMs)).length,
    currentRevision: nameOf(current),
    currentReplicas: pods.filter((pod) => isAt(pod, current)).length || undefined,
    updateRevision: nameOf(revisions.update),
    updatedReplicas: updated.length || undefined,
  });
}
