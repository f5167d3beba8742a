// Decides how a restored claim gets its volume back. No effects.
//
// A tenant writes its claims, so a claim's volumeName and annotations prove nothing. Only the claimRef of the
// PersistentVolume does, and it must name the claim both in the backup and now.
import {
  isLocalPathVolume,
  isReservedFor,
  localPath,
  localPathNode,
  missingPartOf,
  restoredDataOf,
  volumeAnnotation,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
} from "@triarch/apimachinery";

export interface VolumeFacts {
  readonly savedClaim: PersistentVolumeClaim;
  readonly savedVolume: PersistentVolume | undefined;
  readonly claim: PersistentVolumeClaim | undefined;
  readonly volume: PersistentVolume | undefined;
  /** The node of a local-path volume. */
  readonly node: Node | undefined;
}

type MissingPart = ReturnType<typeof missingPartOf>;

export type VolumeStep =
  /** The claim had no volume of its own, or exists and needs nothing. */
  | { readonly kind: "none" }
  /** Points the volume at the claim's name, without a UID. The binder completes that when the claim exists. */
  | { readonly kind: "reserve"; readonly missing?: MissingPart }
  /** The claim is bound, and its pods wait for data that is missing. */
  | { readonly kind: "lacking"; readonly missing: NonNullable<MissingPart> }
  /** Creates a local-path volume again, which requests its directory from the node. */
  | { readonly kind: "recreate" }
  | { readonly kind: "gone"; readonly reason: string }
  | { readonly kind: "wait"; readonly reason: string };

/** The next step. It depends only on stored objects, so a repeated restore continues where the last one stopped. */
export function planVolumeStep({ savedClaim, savedVolume, claim, volume, node }: VolumeFacts): VolumeStep {
  const name = savedClaim.spec?.volumeName ?? "";
  const gone = (reason: string): VolumeStep =>
    claim === undefined ? { kind: "gone", reason: `its volume ${name} ${reason}` } : { kind: "none" };
  if (savedVolume === undefined || !isReservedFor(savedVolume, savedClaim)) {
    const wasLost = volume === undefined && volumeAnnotation(savedClaim, "bindCompleted") !== undefined;
    return wasLost ? gone("no longer exists") : { kind: "none" };
  }
  if (claim !== undefined && claim.spec?.volumeName !== name) return { kind: "none" };
  const isLocal = node !== undefined || isLocalPathVolume(savedVolume);
  if (volume === undefined) return isLocal && claim === undefined ? { kind: "recreate" } : gone("no longer exists");
  const missing = missingPartOf(volume, node);
  if (claim !== undefined && isReservedFor(volume, claim))
    return missing === undefined ? { kind: "none" } : { kind: "lacking", missing };
  const { claimRef } = volume.spec ?? {};
  const { namespace, name: claimName } = savedClaim.metadata ?? {};
  if (claimRef !== undefined && (claimRef.namespace !== namespace || claimRef.name !== claimName))
    return gone(`now belongs to ${claimRef.namespace}/${claimRef.name}`);
  if (isBeingReclaimed(volume))
    return { kind: "wait", reason: `its volume ${name} is still being deleted; check its node or its provisioner` };
  const isRequested = volume.metadata?.annotations?.[localPath.restoreAnnotation] !== undefined && !claimRef?.uid;
  return isRequested ? afterRequest(volume, node) : { kind: "reserve", missing };
}

/** Its provisioner may be removing the data already, so a new claimRef could hand out part of it. */
function isBeingReclaimed({ metadata, spec, status }: PersistentVolume): boolean {
  if (metadata?.deletionTimestamp !== undefined) return true;
  return spec?.persistentVolumeReclaimPolicy === "Delete" && Boolean(spec.claimRef?.uid) && status?.phase !== "Failed";
}

function afterRequest(volume: PersistentVolume, node: Node | undefined): VolumeStep {
  const [name, nodeName] = [volume.metadata?.name, localPathNode(volume)];
  const data = node === undefined ? "missing" : restoredDataOf(node, volume);
  if (data !== undefined) return { kind: "reserve", missing: missingPartOf(volume, node) };
  return {
    kind: "wait",
    reason: `node ${nodeName} has not reported on volume ${name}; start or upgrade it, or delete the Node to give up its data`,
  };
}
