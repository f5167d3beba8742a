// Which PersistentVolume suits a claim.
import {
  compareQuantities,
  labelSelectorMatcher,
  parseQuantity,
  storageClassAnnotation,
  type ObjectReference,
  type PersistentVolume,
  type PersistentVolumeClaim,
} from "@triarch/apimachinery";
import { isBeingDeleted } from "./objects.ts";
import { byCreation, compact, nameOf, uidOf } from "./workload.ts";

/** The annotations through which binder, scheduler and provisioners cooperate. */
export const volumeAnnotations = {
  bindCompleted: "pv.kubernetes.io/bind-completed",
  boundByController: "pv.kubernetes.io/bound-by-controller",
  provisionedBy: "pv.kubernetes.io/provisioned-by",
  provisioner: "volume.kubernetes.io/storage-provisioner",
  betaProvisioner: "volume.beta.kubernetes.io/storage-provisioner",
  selectedNode: "volume.kubernetes.io/selected-node",
} as const;

/** Reads one of `volumeAnnotations`. */
export function volumeAnnotation(
  object: PersistentVolume | PersistentVolumeClaim,
  name: keyof typeof volumeAnnotations,
): string | undefined {
  return object.metadata?.annotations?.[volumeAnnotations[name]];
}

/** Empty if there is no class. */
export function storageClassOf({ metadata, spec }: PersistentVolume | PersistentVolumeClaim): string {
  return metadata?.annotations?.[storageClassAnnotation] ?? spec?.storageClassName ?? "";
}

/** A volume's `claimRef` to this claim. */
export function claimReference(claim: PersistentVolumeClaim): ObjectReference {
  const { namespace, name, uid, resourceVersion } = claim.metadata ?? {};
  return compact({ apiVersion: "v1", kind: "PersistentVolumeClaim", namespace, name, uid, resourceVersion });
}

/** A reference without a uid reserves the volume for any claim of that name. */
export function isReservedFor(volume: PersistentVolume, claim: PersistentVolumeClaim): boolean {
  const { namespace, name, uid } = volume.spec?.claimRef ?? {};
  return namespace === claim.metadata?.namespace && name === nameOf(claim) && (!uid || uid === uidOf(claim));
}

/** Why the volume cannot serve the claim; undefined if it can. A reservation overrides the class. */
export function volumeMismatch(volume: PersistentVolume, claim: PersistentVolumeClaim): string | undefined {
  const [offered, wanted] = [volume.spec ?? {}, claim.spec ?? {}];
  if (isBeingDeleted(volume)) return `the volume is marked for deletion "${nameOf(volume)}"`;
  if (compareQuantities(capacityOf(volume), parseQuantity(wanted.resources?.requests?.["storage"] ?? "0")) < 0)
    return "requested PV is too small";
  if (!isReservedFor(volume, claim) && storageClassOf(volume) !== storageClassOf(claim))
    return "storageClassName does not match";
  if ((offered.volumeAttributesClassName ?? "") !== (wanted.volumeAttributesClassName ?? ""))
    return "volumeAttributesClassName does not match";
  if ((offered.volumeMode ?? "Filesystem") !== (wanted.volumeMode ?? "Filesystem")) return "incompatible volumeMode";
  return (wanted.accessModes ?? []).every((mode) => offered.accessModes?.includes(mode))
    ? undefined
    : "incompatible accessMode";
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
        modes(left) - modes(right) || compareQuantities(capacityOf(left), capacityOf(right)) || byCreation(left, right),
    )[0];
}

function capacityOf(volume: PersistentVolume) {
  return parseQuantity(volume.spec?.capacity?.["storage"] ?? "0");
}
