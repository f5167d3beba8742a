// Local-path volumes: a directory on the node that the scheduler selected. The kubelet creates it on request.
// When the volume is released, the kubelet sets the data aside and reports that on its Node; only then is the volume deleted.
import {
  directoryStateOf,
  folderOnNode,
  isVolumeFolder,
  localPath,
  missingPartOf,
  placeOnNode,
  restoredDataOf,
  subfolderOfNode,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
  volumeAnnotation,
  volumeAnnotations,
  volumeCopies,
  volumeDirectory,
} from "@triarch/apimachinery";
import { claimReference } from "./volume-matching.ts";
import { planBackupInterval } from "./volume-settings.ts";
import { nameOf, uidOf } from "./workload.ts";

export { reclaimingNode } from "@triarch/apimachinery";

const { provisioner, reclaimedAnnotation } = localPath;

/** The name in the classes of k3s. Volumes that we provision for them carry our own name. */
export const rancherProvisioner = "rancher.io/local-path";

/** The default StorageClass of a new cluster. */
export const localPathClass: StorageClass = {
  metadata: { name: "local-path", annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
  provisioner,
  allowVolumeExpansion: true,
  reclaimPolicy: "Delete",
  volumeBindingMode: "WaitForFirstConsumer",
};

/** Whether the binder has handed this claim to the local-path provisioner. */
export function needsLocalPath(claim: PersistentVolumeClaim): boolean {
  return (
    !claim.spec?.volumeName &&
    claim.metadata?.deletionTimestamp === undefined &&
    [provisioner, rancherProvisioner].includes(volumeAnnotation(claim, "provisioner") ?? "")
  );
}

/** Names what the claim or its class requests that a directory cannot provide. */
export function unsupportedByLocalPath(claim: PersistentVolumeClaim, storageClass: StorageClass): string | undefined {
  const { spec = {} } = claim;
  if (volumeAnnotation(claim, "selectedNode") === undefined)
    return "volumeBindingMode Immediate; use WaitForFirstConsumer";
  if (spec.volumeMode === "Block") return "volumeMode Block; use Filesystem";
  const shared = spec.accessModes?.find((mode) => mode.endsWith("Many"));
  if (shared !== undefined) return `access mode ${shared}; use ReadWriteOnce`;
  const { nodePath, ...others } = storageClass.parameters ?? {};
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return `parameters other than nodePath; remove ${unknown}`;
  if (nodePath !== undefined && !isVolumeFolder(nodePath)) return 'this nodePath; use an absolute path without ".."';
  const field =
    (["selector", "dataSource", "dataSourceRef", "volumeAttributesClassName"] as const).find((name) => spec[name]) ??
    (storageClass.mountOptions && "mountOptions");
  return field === undefined ? undefined : `${field}; remove the field`;
}

/** Why the claim must wait: a kubelet that reports no subfolder would put the volume into its data directory instead. */
export function folderObstacle(storageClass: StorageClass, node: Node): string | undefined {
  const { folder } = folderOnNode(node, storageClass.parameters?.["nodePath"]);
  if (folder === undefined || subfolderOfNode(node) !== undefined) return undefined;
  return `node ${nameOf(node)} has not reported that it can keep volumes in ${folder}`;
}

/** The name derives from the claim's uid, so a repeated attempt cannot create a second volume. */
export function localPathVolume(
  claim: PersistentVolumeClaim,
  storageClass: StorageClass,
  node: Node,
): PersistentVolume {
  const name = `pvc-${uidOf(claim)}`;
  const { folder, annotations } = folderOnNode(node, storageClass.parameters?.["nodePath"]);
  const { path, nodeAffinity } = placeOnNode(node, name, folder);
  const { interval } = planBackupInterval(claim, storageClass);
  return {
    metadata: {
      name,
      annotations: {
        ...annotations,
        [volumeAnnotations.provisionedBy]: provisioner,
        [volumeAnnotations.selectedNode]: nameOf(node),
        [volumeDirectory.stateAnnotation]: "requested",
        [volumeCopies.limitedAnnotation]: "true",
        ...(interval !== undefined && { [volumeCopies.intervalAnnotation]: interval }),
      },
    },
    spec: {
      accessModes: claim.spec?.accessModes ?? [],
      capacity: { storage: claim.spec?.resources?.requests?.["storage"] ?? "0" },
      claimRef: claimReference(claim),
      // Backup tools skip hostPath volumes. Kubelets of every release recognise the volume by its annotation.
      local: { path },
      nodeAffinity,
      persistentVolumeReclaimPolicy: storageClass.reclaimPolicy ?? "Delete",
      storageClassName: nameOf(storageClass),
    },
  };
}

/** Whether the node's kubelet has removed the volume's data or set it aside. */
export function hasReclaimed(node: Node, volume: PersistentVolume): boolean {
  return node.metadata?.annotations?.[reclaimedAnnotation]?.split(",").includes(nameOf(volume)) === true;
}

export interface DirectoryMarks {
  readonly state: ReturnType<typeof directoryStateOf>;
  readonly missing: ReturnType<typeof missingPartOf>;
}

/** @param node the volume's own, or undefined if it does not exist */
export function directoryMarks(volume: PersistentVolume, node: Node | undefined): DirectoryMarks {
  const isFound = node !== undefined && restoredDataOf(node, volume) === "found";
  return {
    state: isFound ? "expected" : directoryStateOf(volume),
    missing: volume.status?.phase === "Bound" ? missingPartOf(volume, node) : undefined,
  };
}

/** @returns the volume's marks, if they change */
export function planDirectory(volume: PersistentVolume, node: Node | undefined): DirectoryMarks | undefined {
  const marks = directoryMarks(volume, node);
  const label = volume.metadata?.labels?.[volumeDirectory.missingLabel];
  return marks.state === directoryStateOf(volume) && marks.missing === label ? undefined : marks;
}
