// The changes that administrators, restores and the provisioner make to a local-path volume.
import type { Node, PersistentVolume } from "../generated/types.generated.ts";
import { fileRestore, type FileRestore } from "./file-restore.ts";
import { volumeAnnotations } from "./matching.ts";
import { placeOnNode, volumeDirectory } from "./volume-directory.ts";
import { folderOnNode, subfolderOfNode, volumeFolder } from "./volume-folder.ts";

/** On a PersistentVolume that the provisioner has moved for a restore: the node that it had, which did not exist. */
export const formerNodeAnnotation = "triarch.dev/former-node";

/** Undefined removes an annotation. */
export function withVolumeAnnotations(
  volume: PersistentVolume,
  changes: Readonly<Record<string, string | undefined>>,
): PersistentVolume {
  const entries = Object.entries({ ...volume.metadata?.annotations, ...changes });
  const annotations = entries.flatMap(([key, value]) => (value === undefined ? [] : [[key, value] as const]));
  return { ...volume, metadata: { ...volume.metadata, annotations: Object.fromEntries(annotations) } };
}

/** It also withdraws a request for an empty directory, in which a pod would start before the files are there. */
export function withFileRestore(volume: PersistentVolume, request: FileRestore): PersistentVolume {
  return withVolumeAnnotations(volume, {
    [fileRestore.requestAnnotation]: JSON.stringify(request),
    [volumeDirectory.stateAnnotation]: "expected",
  });
}

/** The folder that the volume would get on this node, if the node has not reported that it can use folders. */
export function unusableFolderOn(node: Node, { metadata }: PersistentVolume): string | undefined {
  const { folder } = folderOnNode(node, metadata?.annotations?.[volumeFolder.classAnnotation]);
  return subfolderOfNode(node) === undefined ? folder : undefined;
}

/** The volume is placed like a new one: in its class's folder, or in the one that the node has now. No file moves. */
export function placedOn(node: Node, volume: PersistentVolume): PersistentVolume {
  const { metadata = {}, spec = {} } = volume;
  const { folder, annotations } = folderOnNode(node, metadata.annotations?.[volumeFolder.classAnnotation]);
  const { path, nodeAffinity } = placeOnNode(node, metadata.name ?? "", folder);
  const source = spec.hostPath === undefined ? { local: { path } } : { hostPath: { ...spec.hostPath, path } };
  return withVolumeAnnotations(
    { ...volume, spec: { ...spec, ...source, nodeAffinity } },
    { [volumeFolder.hostAnnotation]: undefined, ...annotations, [volumeAnnotations.selectedNode]: node.metadata?.name },
  );
}

/** The command that brings back a claim's files. */
export function restoreFilesCommand({ spec }: PersistentVolume): string {
  return `triarch volume restore ${spec?.claimRef?.namespace}/${spec?.claimRef?.name}`;
}
