// A successor cannot be created while its predecessor fills a quota, or if the quota is already exceeded.
import { charge } from "@triarch/api";
import type { JsonObject, Pod, ResourceQuota } from "@triarch/apimachinery";
import { controllerOf, nameOf, planQuota } from "@triarch/reconcile";
import { cause, stuck, type Fate, type Move } from "./causes.ts";
import { namespaceOf, type IndexedState } from "./cluster-state.ts";
import type { Fates } from "./placement.ts";

const counted = { group: "", resource: "pods" };
const epoch = { ms: 0, text: "1970-01-01T00:00:00Z" };

export function afterQuotas(cluster: IndexedState, before: Fates): Fates {
  const fates = new Map(before);
  for (const quota of cluster.state.quotas) {
    const pods = cluster.podsIn(namespaceOf(quota));
    const moves = new Map<Pod, Move>();
    for (const pod of pods) {
      const fate = fates.get(pod);
      if (fate?.outcome === "moves" && chargeOf(quota, pod) !== undefined) moves.set(pod, fate);
    }
    if (moves.size > 0) for (const [pod, fate] of underQuota(quota, pods, moves)) fates.set(pod, fate);
  }
  return fates;
}

/** Successors compete in any order, so each gets the fate of the last. */
function underQuota(quota: ResourceQuota, pods: readonly Pod[], moves: ReadonlyMap<Pod, Move>): [Pod, Fate][] {
  const successors = [...moves.keys()];
  const staying = pods.filter((pod) => !moves.has(pod));
  const overlapping = successors.filter((pod) => controllerOf(pod)?.kind !== "StatefulSet");
  if (rejectionOf(quota, [...staying, ...overlapping], successors) === undefined) return [];

  // A pod that stays terminating counts like one that has failed, once twice its grace period has passed.
  const expired = successors
    .filter((pod) => moves.get(pod)?.isRemoved === false)
    .map((pod): Pod => ({ ...pod, status: { phase: "Failed" } }));
  const rejection = rejectionOf(quota, [...staying, ...expired], successors);
  if (rejection !== undefined) return successors.map((pod) => [pod, stuck("waits", "quota", rejection)]);
  const freedMs = Math.max(...[...moves].map(([pod, move]) => freedAfterMs(pod, move)));
  // The controller doubles its pause after each rejection, so it can wait twice as long as it must.
  return [...moves].map(([pod, move]) => [
    pod,
    { ...move, afterMs: 2 * freedMs - move.afterMs, causes: [...move.causes, cause("quota", nameOf(quota))] },
  ]);
}

function freedAfterMs({ spec }: Pod, { afterMs, isRemoved }: Move): number {
  return afterMs + 1_000 + (isRemoved ? 0 : 2_000 * Number(spec?.terminationGracePeriodSeconds ?? 0));
}

function rejectionOf(quota: ResourceQuota, present: readonly Pod[], successors: readonly Pod[]): string | undefined {
  let status = planQuota(quota, [counted], () => present, epoch);
  for (const pod of successors) {
    const result = chargeOf({ ...quota, status }, pod);
    if (result !== undefined && "rejection" in result) return result.rejection;
    status = { ...status, ...result };
  }
  return undefined;
}

function chargeOf(quota: ResourceQuota, pod: Pod): ReturnType<typeof charge> {
  return charge(quota, { counted, object: pod as unknown as JsonObject, old: undefined, isLimited: true });
}
