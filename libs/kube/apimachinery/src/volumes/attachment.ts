// What the attach/detach controller and the kubelet agree on. The names are Kubernetes', which CSI sidecars rely on.
import type { CSIPersistentVolumeSource, Pod, Volume } from "../generated/types.generated.ts";

/** On a Node, with the value "true": its kubelet reports the volumes that it uses, so volumes may be attached to it. */
export const managedAttachAnnotation = "volumes.kubernetes.io/controller-managed-attach-detach";

export type CsiVolumeId = Pick<CSIPersistentVolumeSource, "driver" | "volumeHandle">;

/** A volume's name in `volumesAttached` and `volumesInUse` of a Node. Two PersistentVolumes can share it. */
export function uniqueVolumeName({ driver, volumeHandle }: CsiVolumeId): string {
  return `kubernetes.io/csi/${driver}^${volumeHandle}`;
}

/** The name of the VolumeAttachment of a volume on a node. */
export function attachmentName(volume: CsiVolumeId, nodeName: string, sha256Hex: (text: string) => string): string {
  return `csi-${sha256Hex(`${volume.volumeHandle}${volume.driver}${nodeName}`)}`;
}

/** The claim that a pod's volume names, or that is created for it. Undefined for other kinds of volume. */
export function claimNameOf(pod: Pod, volume: Volume): string | undefined {
  return volume.ephemeral === undefined
    ? volume.persistentVolumeClaim?.claimName
    : `${pod.metadata?.name}-${volume.name}`;
}
