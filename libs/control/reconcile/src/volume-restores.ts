// The provisioner's part in the protocol of file-restore.ts in @triarch/apimachinery, and what it tells the claim.
import {
  acceptEmptyCommand,
  fileRestore,
  fileRestoreOf,
  folderOfVolume,
  formerNodeAnnotation,
  isFinalRestoreState,
  localPathNode,
  missingPartOf,
  reportsVolumes,
  restoreFilesCommand,
  timeText,
  volumeReportOf,
  type FileRestore,
  type Node,
  type PersistentVolume,
  type RestoreProgress,
} from "@triarch/apimachinery";
import type { DirectoryMarks } from "./local-path.ts";
import type { PlannedEvent } from "./workload.ts";

export interface RestoreEnd {
  /** Replaces the request. */
  readonly outcome: RestoreProgress;
  readonly event: PlannedEvent;
}

/** @param node the volume's own: no other can end its request. @returns undefined while the request, if any, is pending */
export function planRestoreEnd(volume: PersistentVolume, node: Node | undefined): RestoreEnd | undefined {
  const request = fileRestoreOf(volume);
  const progress = volumeReportOf(node, volume)?.restore;
  if (typeof request !== "object" || progress?.id !== request.id || !isFinalRestoreState(progress.state))
    return undefined;
  const { id, state, ofMs, message } = progress;
  const outcome = { id, state, ofMs, message };
  if (state === "failed") return { outcome, event: warning("RestoreFailed", failureText(volume, node, message)) };
  const survived = "The volume has its directory, so its files were left as they are";
  const [reason, text] = state === "done" ? ["FilesRestored", doneText(request, ofMs)] : ["FilesKept", survived];
  return { outcome, event: { type: "Normal", reason, message: text } };
}

/** What keeps the claim's pods waiting, or its request from being served. */
export function volumeWarnings(
  volume: PersistentVolume,
  node: Node | undefined,
  marks: DirectoryMarks,
): readonly PlannedEvent[] {
  const unusable =
    `The annotation ${fileRestore.requestAnnotation} of the volume is invalid or of a later release, so nothing is ` +
    `restored; remove it, or run \`${restoreFilesCommand(volume)}\``;
  return [
    ...(fileRestoreOf(volume) === "unusable" ? [warning("RestoreRequestInvalid", unusable)] : []),
    ...(marks.missing === undefined ? [] : [warning("VolumeMissing", missingText(volume, node, marks.missing, marks))]),
  ];
}

function missingText(
  volume: PersistentVolume,
  node: Node | undefined,
  missing: "directory" | "node",
  { state }: DirectoryMarks,
): string {
  const [nodeName, request] = [localPathNode(volume), fileRestoreOf(volume)];
  const cause = missing === "node" ? `its node ${nodeName} does not exist` : `${nodeName} lacks its directory`;
  const start = `No pod can use the claim, because ${cause}`;
  if (typeof request === "object" && node !== undefined && reportsVolumes(node))
    return `${start}; its files are being restored, and \`triarch volume list\` shows the progress`;
  if (typeof request === "object" && node === undefined && request.source.kind === "backup")
    return `${start}; its files are being restored, which begins when a node is ready that fits its pods and its class`;
  const folder = missing === "directory" && state === "requested" ? folderOfVolume(volume) : undefined;
  return `${start}; ${folder === undefined ? missingRemedy(volume, missing) : `create or mount the folder ${folder} there`}`;
}

function missingRemedy(volume: PersistentVolume, missing: "directory" | "node"): string {
  return (
    `bring it back, restore its files with \`${restoreFilesCommand(volume)} --latest\`, or run ` +
    `\`${acceptEmptyCommand(volume, missing)}\` to start without its data`
  );
}

function doneText({ source, path }: FileRestore, ofMs: number | undefined): string {
  const what = path === undefined ? "The volume's files" : `The files at ${JSON.stringify(path)}`;
  if (source.kind === "upload") return `${what} were replaced by those that an administrator has sent`;
  if (source.kind === "replaced") return "The files that the last restore had replaced are back";
  return `${what} were restored${ofMs === undefined ? "" : `, and are of ${timeText(ofMs)}`}`;
}

function failureText(volume: PersistentVolume, node: Node | undefined, cause = "its node gave no reason"): string {
  const text = `The files were not restored: ${cause}`;
  if (missingPartOf(volume, node) === undefined) return text;
  const former = volume.metadata?.annotations?.[formerNodeAnnotation];
  const files = former === undefined ? "If you have its files" : `If you have its files, which were on ${former}`;
  return (
    `${text}. ${files}, run \`${restoreFilesCommand(volume)} --from-dir DIR\`; ` +
    `\`${acceptEmptyCommand(volume, "directory")}\` starts without them`
  );
}

function warning(reason: string, message: string): PlannedEvent {
  return { type: "Warning", reason, message };
}
