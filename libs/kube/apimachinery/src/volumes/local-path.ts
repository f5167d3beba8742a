// What the local-path provisioner and the kubelet agree on.
import type { PersistentVolume } from "../generated/types.generated.ts";
import { volumeAnnotation } from "./matching.ts";

export const localPath = {
  provisioner: "triarch.dev/local-path",
  /** On a Node: the directory that holds its volumes. */
  rootAnnotation: "triarch.dev/local-path-root",
  /** On a Node: the released volumes whose data it has removed, separated by commas. */
  reclaimedAnnotation: "triarch.dev/reclaimed-volumes",
} as const;

export function isLocalPathVolume(volume: PersistentVolume): boolean {
  return volumeAnnotation(volume, "provisionedBy") === localPath.provisioner;
}

/** The node that has to remove this volume's data; undefined if the volume is not due for deletion. */
export function reclaimingNode(volume: PersistentVolume): string | undefined {
  const due =
    isLocalPathVolume(volume) &&
    volume.status?.phase === "Released" &&
    volume.spec?.persistentVolumeReclaimPolicy === "Delete";
  return due ? volumeAnnotation(volume, "selectedNode") : undefined;
}
