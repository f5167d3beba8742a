// The binder's choice among the volumes that suit a claim.
import {
  compareQuantities,
  isReservedFor,
  labelSelectorMatcher,
  volumeCapacity,
  volumeMismatch,
  type ObjectReference,
  type PersistentVolume,
  type PersistentVolumeClaim,
} from "@triarch/apimachinery";
import { byCreation, compact } from "./workload.ts";

/** A volume's `claimRef` to this claim. */
export function claimReference(claim: PersistentVolumeClaim): ObjectReference {
  const { namespace, name, uid, resourceVersion } = claim.metadata ?? {};
  return compact({ apiVersion: "v1", kind: "PersistentVolumeClaim", namespace, name, uid, resourceVersion });
}

/**
 * A reserved volume if there is one, otherwise the free one with the fewest access modes and the least capacity.
 * @param reservedOnly under WaitForFirstConsumer, the scheduler chooses among free volumes
 */
export function bestVolume(
  claim: PersistentVolumeClaim,
  volumes: readonly PersistentVolume[],
  reservedOnly: boolean,
): PersistentVolume | undefined {
  const suitable = volumes.filter((volume) => volumeMismatch(volume, claim) === undefined);
  const reserved = suitable.find((volume) => isReservedFor(volume, claim));
  if (reserved !== undefined || reservedOnly) return reserved;
  const selector = labelSelectorMatcher(claim.spec?.selector ?? {});
  const modes = (volume: PersistentVolume): number => volume.spec?.accessModes?.length ?? 0;
  return suitable
    .filter((volume) => volume.spec?.claimRef === undefined && selector.matches(volume.metadata?.labels))
    .sort(
      (left, right) =>
        modes(left) - modes(right) ||
        compareQuantities(volumeCapacity(left), volumeCapacity(right)) ||
        byCreation(left, right),
    )[0];
}
