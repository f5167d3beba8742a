// Local-path volumes outside the data directory: FOLDER/SUBFOLDER/VOLUME. The PersistentVolume records the folder when it
// is provisioned, so a later change of a host or a class moves nothing. The kubelet derives the subfolder from the
// cluster's id and its own name, so neither another node nor a test copy reaches its volumes.
import type { Node, PersistentVolume } from "../generated/types.generated.ts";
import { localPath } from "./local-path.ts";

export const volumeFolder = {
  /** On a Node: its folder for new volumes. On a PersistentVolume: the one that it took from its node. */
  hostAnnotation: "triarch.dev/local-storage-path",
  /** On a PersistentVolume: the `nodePath` of its class. */
  classAnnotation: "triarch.dev/node-path",
  /** Begins an entry of `localPath.restoredAnnotation`. */
  subfolderPrefix: "subfolder=",
  /** In a kubelet's data directory: a link to each subfolder that it has used. */
  links: "local-path-folders",
} as const;

/** Undefined for a volume in the data directory. */
export function folderOfVolume({ metadata }: PersistentVolume): string | undefined {
  return metadata?.annotations?.[volumeFolder.classAnnotation] ?? metadata?.annotations?.[volumeFolder.hostAnnotation];
}

/** Undefined if the node's kubelet has not reported that it can use folders. */
export function subfolderOfNode({ metadata }: Node): string | undefined {
  const entries = metadata?.annotations?.[localPath.restoredAnnotation]?.split(",") ?? [];
  return entries
    .find((entry) => entry.startsWith(volumeFolder.subfolderPrefix))
    ?.slice(volumeFolder.subfolderPrefix.length);
}

/** The folder of a volume that is placed on this node now, and the annotations that record it. */
export function folderOnNode({ metadata }: Node, nodePath: string | undefined) {
  const folder = nodePath ?? (metadata?.annotations?.[volumeFolder.hostAnnotation] || undefined);
  const key = nodePath === undefined ? volumeFolder.hostAnnotation : volumeFolder.classAnnotation;
  const annotations: Readonly<Record<string, string>> = folder === undefined ? {} : { [key]: folder };
  return { folder, annotations };
}

/** An absolute path without `..` or control characters. */
export function isVolumeFolder(path: string): boolean {
  return /^\/\P{Cc}{0,1023}$/u.test(path) && !path.split("/").includes("..");
}
