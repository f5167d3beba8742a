// A request to put files into a local-path volume.
//
// 1. An administrator, or a restore of the cluster, writes the request on the PersistentVolume. Tenants and nodes cannot.
// 2. The kubelet builds the files beside the volume, stops the pods whose files it replaces, and switches. It reports
//    each step on its Node. A volume without a directory gets one only when all of its files are there.
// 3. The controller manager replaces the request by its outcome, so that it is served once.
//
// A new request, or the removal of the annotation, ends the work on an earlier one that has not yet switched.
import type { PersistentVolume } from "../generated/types.generated.ts";
import { jsonObjectOf, wordOf, type RestoreProgress } from "./volume-copies.ts";

export const fileRestore = {
  /** On a PersistentVolume: a `FileRestore`. */
  requestAnnotation: "triarch.dev/restore-files",
  /** On a PersistentVolume: the final `RestoreProgress` of its last request. */
  outcomeAnnotation: "triarch.dev/restored-files",
} as const;

export type FileSource =
  /** A point that the volume's node keeps of this volume, or of another. */
  | { readonly kind: "point"; readonly volume: string; readonly atMs: number }
  /** The files of a volume that the node has set aside at that time. */
  | { readonly kind: "aside"; readonly volume: string; readonly atMs: number }
  /** The newest saved copy that is not later than `asOfMs`, which defaults to the newest of all. */
  | { readonly kind: "backup"; readonly repository: string; readonly asOfMs?: number | undefined }
  /** A tar archive that the caller sends to the node, once it reports `awaitingUpload`. */
  | { readonly kind: "upload" }
  /** What the last restore has replaced, at the path that it had. */
  | { readonly kind: "replaced" };

export interface FileRestore {
  /** Unique, of lower-case letters, digits and dashes. */
  readonly id: string;
  readonly source: FileSource;
  /** A file or folder, as `volumePathOf` returns it. Absent: the whole volume. An upload holds what is to be there. */
  readonly path?: string | undefined;
  /** A volume that has its directory is left as it is. */
  readonly onlyIfMissing?: true | undefined;
}

/** An invalid request, or one of a later release, is `unusable`: the volume's node does nothing for it. */
export function fileRestoreOf({ metadata }: PersistentVolume): FileRestore | "unusable" | undefined {
  const text = metadata?.annotations?.[fileRestore.requestAnnotation];
  if (text === undefined) return undefined;
  const { id, source, path, onlyIfMissing } = jsonObjectOf(text) ?? {};
  const isValid =
    typeof id === "string" &&
    /^[a-z0-9][a-z0-9-]{0,63}$/.test(id) &&
    isFileSource(source) &&
    (path === undefined || (typeof path === "string" && path !== "" && volumePathOf(path) === path)) &&
    (onlyIfMissing === undefined || onlyIfMissing === true);
  return isValid ? { id, source, path, onlyIfMissing } : "unusable";
}

export function restoreOutcomeOf({ metadata }: PersistentVolume): RestoreProgress | undefined {
  const outcome = jsonObjectOf(metadata?.annotations?.[fileRestore.outcomeAnnotation]);
  return typeof outcome?.["id"] === "string" ? (outcome as unknown as RestoreProgress) : undefined;
}

export function isFinalRestoreState(state: RestoreProgress["state"]): boolean {
  return state === "done" || state === "survived" || state === "failed";
}

/** A path in a volume as people type it, in canonical form. @returns "" for the root, and undefined if it has `..` */
export function volumePathOf(typed: string): string | undefined {
  const names = typed.split("/").filter((name) => name !== "" && name !== ".");
  return names.includes("..") || typed.includes("\0") ? undefined : names.join("/");
}

/** `NAMESPACE/CLAIM/VOLUME`: the name of the restic repository that a bound volume is saved to. */
export function repositoryOf({ metadata, spec }: PersistentVolume): string | undefined {
  const name = `${spec?.claimRef?.namespace ?? ""}/${spec?.claimRef?.name ?? ""}/${metadata?.name ?? ""}`;
  return isRepositoryName(name) ? name : undefined;
}

export function isRepositoryName(name: string): boolean {
  const parts = name.split("/");
  return parts.length === 3 && parts.every(isObjectName);
}

function isObjectName(name: unknown): boolean {
  return wordOf(name) !== undefined;
}

function isFileSource(value: unknown): value is FileSource {
  const { kind, volume, atMs, repository, asOfMs } = Object(value) as Readonly<Record<string, unknown>>;
  if (kind === "point" || kind === "aside") return isObjectName(volume) && Number.isSafeInteger(atMs);
  if (kind !== "backup") return kind === "upload" || kind === "replaced";
  return typeof repository === "string" && isRepositoryName(repository) && Number.isSafeInteger(asOfMs ?? 0);
}
