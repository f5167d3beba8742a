// Which PersistentVolume suits a claim. The volume binder and the scheduler must agree on this.
import type { PersistentVolume, PersistentVolumeClaim } from "../generated/types.generated.ts";
import { storageClassAnnotation } from "../meta/storage-annotations.ts";
import { compareQuantities, parseQuantity, type Quantity } from "../quantity/quantity.ts";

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

/** A reference without a uid reserves the volume for any claim of that name. */
export function isReservedFor(volume: PersistentVolume, claim: PersistentVolumeClaim): boolean {
  const { namespace, name, uid } = volume.spec?.claimRef ?? {};
  return (
    namespace === claim.metadata?.namespace && name === claim.metadata?.name && (!uid || uid === claim.metadata?.uid)
  );
}

/** Why the volume cannot serve the claim; undefined if it can. A reservation overrides the class. */
export function volumeMismatch(volume: PersistentVolume, claim: PersistentVolumeClaim): string | undefined {
  const [offered, wanted] = [volume.spec ?? {}, claim.spec ?? {}];
  if (volume.metadata?.deletionTimestamp !== undefined)
    return `the volume is marked for deletion "${volume.metadata?.name}"`;
  if (compareQuantities(volumeCapacity(volume), parseQuantity(wanted.resources?.requests?.["storage"] ?? "0")) < 0)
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

/** Zero if the volume states no capacity. */
export function volumeCapacity(volume: PersistentVolume): Quantity {
  return parseQuantity(volume.spec?.capacity?.["storage"] ?? "0");
}
