// When a node may create the directory of a local-path volume. A missing directory proves nothing, so it takes a request:
//
// 1. The provisioner marks a new volume `requested`, and so does an operator who accepts an empty one.
// 2. The kubelet creates the directory, and reports it on its Node.
// 3. The provisioner marks the volume `expected`.
//
// No pod mounts a volume that is `requested`, so a request that is still stored proves that nothing was written since.
// Neither a kubelet nor a tenant can write a PersistentVolume. A restore withdraws the requests that it brings back.
import type { Node, PersistentVolume } from "../generated/types.generated.ts";
import { isLocalPathVolume, localPath, restoredDataOf } from "./local-path.ts";
import { subfolderOfNode } from "./volume-folder.ts";

export const volumeDirectory = {
  /** On a PersistentVolume: `requested` or `expected`. Absent until a directory is found, if it is of 0.4.0 or earlier. */
  stateAnnotation: "triarch.dev/directory",
  /** On a PersistentVolume: when an operator last accepted an empty directory. */
  acceptedAnnotation: "triarch.dev/empty-accepted-at",
  /** On a bound PersistentVolume: what it lacks, `directory` or `node`. */
  missingLabel: "triarch.dev/missing",
  /**
   * The first entry of `localPath.restoredAnnotation`, if the kubelet follows this protocol and reports every missing
   * directory there.
   */
  completeReport: "all",
} as const;

/** On a `local` or `hostPath` PersistentVolume that a move has brought: an empty directory is not its data. */
export const expectsFilesAnnotation = "triarch.dev/expects-files";

/** Undefined for a volume of an earlier release. A state of a later release permits nothing. */
export function directoryStateOf({ metadata }: PersistentVolume): "requested" | "expected" | undefined {
  const state = metadata?.annotations?.[volumeDirectory.stateAnnotation];
  return state === undefined || state === "requested" ? state : "expected";
}

/** @param node the volume's own, or undefined if it does not exist */
export function missingPartOf(volume: PersistentVolume, node: Node | undefined): "directory" | "node" | undefined {
  if (!isLocalPathVolume(volume)) return undefined;
  if (node === undefined) return "node";
  return restoredDataOf(node, volume) === "missing" ? "directory" : undefined;
}

/** Whether an operator has accepted an empty directory that its node has yet to create. */
export function awaitsAcceptedDirectory(volume: PersistentVolume): boolean {
  const isAccepted = volume.metadata?.annotations?.[volumeDirectory.acceptedAnnotation] !== undefined;
  return isAccepted && isLocalPathVolume(volume) && directoryStateOf(volume) === "requested";
}

/** Where the volume of this name is, if it is on this node. */
export function placeOnNode(node: Node, volumeName: string, folder?: string) {
  const { metadata } = node;
  const key = "kubernetes.io/hostname";
  const values = [metadata?.labels?.[key] ?? metadata?.name ?? ""];
  const ownRoot = metadata?.annotations?.[localPath.rootAnnotation] ?? "/var/lib/triarch/local-path";
  const root = folder === undefined ? ownRoot : `${folder.replace(/\/$/, "")}/${subfolderOfNode(node)}`;
  const term = { matchExpressions: [{ key, operator: "In" as const, values }] };
  return { path: `${root}/${volumeName}`, nodeAffinity: { required: { nodeSelectorTerms: [term] } } };
}

/** The command that ends the wait of a claim's pods, at the cost of its data. */
export function acceptEmptyCommand({ spec }: PersistentVolume, missing: "directory" | "node"): string {
  const command = `triarch volume accept-empty ${spec?.claimRef?.namespace}/${spec?.claimRef?.name}`;
  return missing === "node" ? `${command} --node NODE` : command;
}
