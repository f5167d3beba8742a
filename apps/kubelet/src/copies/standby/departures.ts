// A drain ends when its pods are gone, and the machine may then be switched off. So an evicted pod stays in the API until
// its volumes have been copied for the last time.
import { holdingOf, isEvicted, localPathNode, type Node, type PersistentVolume, type Pod } from "@triarch/apimachinery";
import { BoundedMap, type Clock } from "@triarch/base";
import { claimsOf } from "@triarch/failover";

export interface DepartureSources {
  readonly clock: Clock;
  readonly node: () => Node | undefined;
  readonly volumeOf: (claim: string) => PersistentVolume | undefined;
}

/** For the controller manager to begin the handover. */
const startMsMax = 5_000;
const podsMax = 1_024;

/** @returns whether a pod that has ended must not be removed yet */
export function departureGuard({ clock, node, volumeOf }: DepartureSources): (pod: Pod) => boolean {
  const endedAtMs = new BoundedMap<string, number>(podsMax);
  return (pod) => {
    const { metadata, spec } = node() ?? {};
    if (spec?.unschedulable !== true || !isEvicted(pod)) return false;
    const uid = pod.metadata?.uid ?? "";
    if (!endedAtMs.has(uid)) endedAtMs.set(uid, clock.monotonicMs());
    const isEarly = clock.monotonicMs() - (endedAtMs.get(uid) ?? 0) < startMsMax;
    return claimsOf(pod).some((claim) => {
      const volume = volumeOf(claim) ?? {};
      const { standby, obstacle, handover } = holdingOf(volume) ?? {};
      if (localPathNode(volume) !== metadata?.name) return false;
      if (handover !== undefined) return handover.phase !== "arriving";
      return isEarly && standby !== undefined && obstacle === undefined;
    });
  };
}
