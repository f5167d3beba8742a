// What the local-path provisioner, the kubelet and a namespace restore agree on.
import type { Node, PersistentVolume } from "../generated/types.generated.ts";
import { volumeAnnotation } from "./matching.ts";

export const localPath = {
  provisioner: "triarch.dev/local-path",
  /** On a Node: the directory that holds its volumes. */
  rootAnnotation: "triarch.dev/local-path-root",
  /** On a Node: the released volumes whose data it has removed or set aside, separated by commas. */
  reclaimedAnnotation: "triarch.dev/reclaimed-volumes",
  /** On a PersistentVolume that a restore has created again: requests a report on its data from its node. */
  restoreAnnotation: "triarch.dev/restore-data",
  /** On a Node: `UID=found` or `UID=missing` for each such volume and those of volume-directory.ts, separated by commas. */
  restoredAnnotation: "triarch.dev/restored-volumes",
  /** On a Node that is short of disk space: a line for each claim that fills it, which begins with `NAMESPACE/NAME `. */
  fillingAnnotation: "triarch.dev/filling-claims",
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

/** The node that has the volume's directory; undefined for any other kind of volume. */
export function localPathNode(volume: PersistentVolume): string | undefined {
  return isLocalPathVolume(volume) ? volumeAnnotation(volume, "selectedNode") : undefined;
}

/** The node's report on a volume's directory; undefined if it has made none. */
export function restoredDataOf(node: Node, volume: PersistentVolume): "found" | "missing" | undefined {
  const reports = node.metadata?.annotations?.[localPath.restoredAnnotation]?.split(",") ?? [];
  return (["found", "missing"] as const).find((data) => reports.includes(`${volume.metadata?.uid}=${data}`));
}
