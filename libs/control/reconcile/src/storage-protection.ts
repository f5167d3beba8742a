// Claims, volumes and attribute classes are kept by a finalizer while somebody uses them.
import type { PersistentVolume, PersistentVolumeClaim, Pod } from "@triarch/apimachinery";
import { isBeingDeleted, type Owned } from "./objects.ts";

export const claimFinalizer = "kubernetes.io/pvc-protection";
export const volumeFinalizer = "kubernetes.io/pv-protection";
export const attributesClassFinalizer = "kubernetes.io/vac-protection";

/**
 * What to do about an object's finalizer. `release`: it may go, unless it is in use.
 * Admission gives new objects their finalizer; `guard` is for those that were there before.
 */
export function planProtection(object: Owned, finalizer: string): "guard" | "release" | "nothing" {
  const guarded = object.metadata?.finalizers?.includes(finalizer) ?? false;
  if (isBeingDeleted(object)) return guarded ? "release" : "nothing";
  return guarded ? "nothing" : "guard";
}

/** The names of the claims that a pod names or has made for itself. */
export function claimNamesOf(pod: Pod): readonly string[] {
  return (pod.spec?.volumes ?? []).flatMap((volume) => {
    if (volume.persistentVolumeClaim !== undefined) return [volume.persistentVolumeClaim.claimName];
    return volume.ephemeral === undefined ? [] : [`${pod.metadata?.name}-${volume.name}`];
  });
}

/** A pod that is on no node does not count: no kubelet starts it with a claim that is being deleted. */
export function usesClaim(pod: Pod, claim: PersistentVolumeClaim): boolean {
  if ((pod.spec?.nodeName ?? "") === "") return false;
  const name = claim.metadata?.name ?? "";
  return (pod.spec?.volumes ?? []).some((volume) => {
    if (volume.persistentVolumeClaim !== undefined) return volume.persistentVolumeClaim.claimName === name;
    // The pod may wait for its claim to go, so the claim must not wait for such a pod.
    if (volume.ephemeral === undefined || isShutDown(pod)) return false;
    const isOwn = claim.metadata?.ownerReferences?.some((one) => one.controller && one.uid === pod.metadata?.uid);
    return isOwn === true && `${pod.metadata?.name}-${volume.name}` === name;
  });
}

export function isBoundVolume(volume: PersistentVolume): boolean {
  return volume.status?.phase === "Bound";
}

/** What claims and volumes have in common here. */
interface HasAttributesClass {
  readonly spec?: { readonly volumeAttributesClassName?: string };
  readonly status?: {
    readonly phase?: string;
    readonly currentVolumeAttributesClassName?: string;
    readonly modifyVolumeStatus?: { readonly targetVolumeAttributesClassName?: string };
  };
}

/** Asked for, in force or on its way. */
export function attributesClassesOf({ spec, status }: HasAttributesClass): readonly string[] {
  const names = [
    spec?.volumeAttributesClassName,
    status?.currentVolumeAttributesClassName,
    status?.modifyVolumeStatus?.targetVolumeAttributesClassName,
  ];
  return names.filter((name): name is string => name !== undefined && name !== "");
}

/** The kubelet is done with it, or was not to be waited for. */
function isShutDown(pod: Pod): boolean {
  return isBeingDeleted(pod) && pod.metadata?.deletionGracePeriodSeconds === 0;
}
