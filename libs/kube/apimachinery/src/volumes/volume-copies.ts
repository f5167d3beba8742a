// The copies of a local-path volume, as the kubelet, the servers and the commands describe them. ADR 32 has the design.
//
// A point is one moment of a volume, which its node keeps. A saved copy is a point, or a plain directory as it was read,
// in the cluster's backups. Only the servers record a saved copy, because a node is not trusted.
import { parseDurationMs } from "@triarch/base";
import type { Node, PersistentVolume } from "../generated/types.generated.ts";

export const volumeCopies = {
  /** On a claim or a class: a duration, or `never`. The controller manager copies the one in effect to the volume. */
  intervalAnnotation: "triarch.dev/backup-every",
  /** On a PersistentVolume, as `true`: its node enforces its capacity. The provisioner sets it on new volumes only. */
  limitedAnnotation: "triarch.dev/size-limited",
  /** On a PersistentVolume: its `SavedRecord`. */
  savedAnnotation: "triarch.dev/saved-copy",
  /** On a Node: its `NodeVolumeReport`. */
  reportAnnotation: "triarch.dev/volume-report",
  intervalDefaultMs: 3_600_000,
  intervalMinMs: 300_000,
} as const;

export interface SavedCopy {
  /** restic's id, in 64 hexadecimal digits. */
  readonly snapshot: string;
  /** The moment of the point, or when the reading of a plain directory began. */
  readonly atMs: number;
  /** False: the files were read one by one while pods could write to them. */
  readonly isPoint: boolean;
  readonly sizeBytes: number;
}

export interface SavedRecord extends SavedCopy {
  /** The bucket's URL or the shared folder, as the policy names it. */
  readonly location: string;
  /** The volume had not changed until then. At least `atMs`. */
  readonly currentAtMs: number;
}

/** What a claim cannot change later. It is saved with the copies, so that a deleted claim comes back as it was. */
export interface VolumeShape {
  /** A quantity. */
  readonly capacity: string;
  readonly accessModes: readonly string[];
  readonly storageClassName: string;
  readonly isLimited: boolean;
}

export type VolumeProblemCode =
  /** A pooled volume got no point at its last attempt. */
  | "captureFailed"
  | "saveFailed"
  /** The kernel has no XFS quotas, or the volume is a plain directory, although it has `limitedAnnotation`. */
  | "sizeNotEnforced"
  /** The pool cannot be mounted, so the volume's pods wait. */
  | "poolUnavailable"
  /** The disk is too full for the pool to grow. Writers get ENOSPC before they reach their size. */
  | "poolFull";

export interface RestoreProgress {
  /** Of the `FileRestore`. */
  readonly id: string;
  /** `survived`: nothing was missing. `failed` is final; after any other failure the node tries again. */
  readonly state: "working" | "awaitingUpload" | "stoppingPods" | "done" | "survived" | "failed";
  /** The time that the restored files are of. Absent for an upload. */
  readonly ofMs?: number | undefined;
  readonly doneBytes?: number | undefined;
  readonly totalBytes?: number | undefined;
  /** The cause and the remedy of the last failure. */
  readonly message?: string | undefined;
}

export interface VolumeReport {
  /** A report on a volume with another uid is of an earlier object with that name. */
  readonly uid: string;
  /** Absent while the volume has no directory. Only a pooled volume has points. */
  readonly kind?: "pooled" | "plain" | undefined;
  /** Rounded, so that the Node is not written for each change. */
  readonly usedBytes?: number | undefined;
  /** The newest point, and the last time at which the volume was found equal to it. */
  readonly pointAtMs?: number | undefined;
  readonly pointCurrentAtMs?: number | undefined;
  /** Each message has the cause and the remedy. */
  readonly problems?: readonly { readonly code: VolumeProblemCode; readonly message: string }[] | undefined;
  readonly restore?: RestoreProgress | undefined;
  /** As its directory records them. Absent for a volume without a `Holding`. */
  readonly generation?: number | undefined;
  readonly lineage?: string | undefined;
  /** The id of the handover for which its pods have ended, with which it has arrived, or could not arrive. */
  readonly stoppedFor?: string | undefined;
  readonly arrivedFor?: string | undefined;
  readonly failedFor?: string | undefined;
  readonly failure?: string | undefined;
}

/** By the name of the PersistentVolume. A kubelet that can restore files has one, even if it is empty. */
export type NodeVolumeReport = Readonly<Record<string, VolumeReport>>;

/** @returns undefined for an invalid value, and Infinity for `never` */
export function parseBackupIntervalMs(text: string): number | undefined {
  if (text.trim().toLowerCase() === "never") return Infinity;
  const intervalMs = parseDurationMs(text.trim());
  return intervalMs !== undefined && intervalMs >= volumeCopies.intervalMinMs ? intervalMs : undefined;
}

/** Infinity if the volume has opted out. */
export function backupIntervalMsOf({ metadata }: PersistentVolume): number {
  const text = metadata?.annotations?.[volumeCopies.intervalAnnotation];
  return (text === undefined ? undefined : parseBackupIntervalMs(text)) ?? volumeCopies.intervalDefaultMs;
}

export function isSizeLimited({ metadata }: PersistentVolume): boolean {
  return metadata?.annotations?.[volumeCopies.limitedAnnotation] === "true";
}

export function volumeShapeOf(volume: PersistentVolume): VolumeShape {
  const { capacity, accessModes = [], storageClassName = "" } = volume.spec ?? {};
  return { capacity: capacity?.["storage"] ?? "0", accessModes, storageClassName, isLimited: isSizeLimited(volume) };
}

/** @returns undefined unless the text is a `VolumeShape` in JSON */
export function parseVolumeShape(text: string | undefined): VolumeShape | undefined {
  const { capacity, accessModes, storageClassName, isLimited } = jsonObjectOf(text) ?? {};
  if (typeof capacity !== "string" || typeof storageClassName !== "string" || typeof isLimited !== "boolean")
    return undefined;
  if (!Array.isArray(accessModes) || !accessModes.every((mode) => typeof mode === "string")) return undefined;
  return { capacity, accessModes, storageClassName, isLimited };
}

export function savedRecordOf({ metadata }: PersistentVolume): SavedRecord | undefined {
  const record = jsonObjectOf(metadata?.annotations?.[volumeCopies.savedAnnotation]);
  const isValid = Number.isSafeInteger(record?.["atMs"]) && Number.isSafeInteger(record?.["currentAtMs"]);
  return isValid ? (record as unknown as SavedRecord) : undefined;
}

/** Whether the node's kubelet captures, saves and restores volumes. */
export function reportsVolumes({ metadata }: Node): boolean {
  return metadata?.annotations?.[volumeCopies.reportAnnotation] !== undefined;
}

/** A Node from an informer never changes, and has the reports of many volumes. */
const reports = new WeakMap<Node, Readonly<Record<string, unknown>> | undefined>();

/** The node is not trusted, so each field is absent unless it has the right type. */
export function volumeReportOf(node: Node | undefined, { metadata }: PersistentVolume): VolumeReport | undefined {
  if (node === undefined) return undefined;
  if (!reports.has(node)) reports.set(node, jsonObjectOf(node.metadata?.annotations?.[volumeCopies.reportAnnotation]));
  const given = Object(reports.get(node)?.[metadata?.name ?? ""]) as Readonly<Record<string, unknown>>;
  if (metadata?.uid === undefined || given["uid"] !== metadata.uid) return undefined;
  const problems: unknown[] = Array.isArray(given["problems"]) ? given["problems"] : [];
  return {
    uid: metadata.uid,
    kind: (["pooled", "plain"] as const).find((kind) => kind === given["kind"]),
    usedBytes: countOf(given["usedBytes"]),
    pointAtMs: countOf(given["pointAtMs"]),
    pointCurrentAtMs: countOf(given["pointCurrentAtMs"]),
    problems: problems.flatMap((problem) => {
      const { code, message } = Object(problem) as Readonly<Record<string, unknown>>;
      return problemCodes.filter((known) => known === code).map((known) => ({ code: known, message: lineOf(message) }));
    }),
    restore: progressOf(given["restore"]),
    generation: countOf(given["generation"]),
    lineage: wordOf(given["lineage"]),
    stoppedFor: wordOf(given["stoppedFor"]),
    arrivedFor: wordOf(given["arrivedFor"]),
    failedFor: wordOf(given["failedFor"]),
    failure: lineOf(given["failure"]) || undefined,
  };
}

/** @returns undefined unless the text is a JSON object */
export function jsonObjectOf(text: string | undefined): Readonly<Record<string, unknown>> | undefined {
  try {
    const parsed: unknown = text === undefined ? undefined : JSON.parse(text);
    return typeof parsed === "object" && parsed !== null ? (parsed as Readonly<Record<string, unknown>>) : undefined;
  } catch {
    return undefined;
  }
}

const problemCodes = ["captureFailed", "saveFailed", "sizeNotEnforced", "poolUnavailable", "poolFull"] as const;
const restoreStates = ["working", "awaitingUpload", "stoppingPods", "done", "survived", "failed"] as const;
const messageLengthMax = 500;
/** The latest time that a `Date` can hold. */
const countMax = 8.64e15;

function progressOf(value: unknown): RestoreProgress | undefined {
  const given = Object(value) as Readonly<Record<string, unknown>>;
  const state = restoreStates.find((known) => known === given["state"]);
  if (state === undefined || typeof given["id"] !== "string") return undefined;
  return {
    id: given["id"],
    state,
    ofMs: countOf(given["ofMs"]),
    doneBytes: countOf(given["doneBytes"]),
    totalBytes: countOf(given["totalBytes"]),
    message: given["message"] === undefined ? undefined : lineOf(given["message"]),
  };
}

/** An id or the name of an object, from a node. It is safe as a file name. */
export function wordOf(value: unknown): string | undefined {
  return typeof value === "string" && /^[a-z0-9][a-z0-9.-]{0,252}$/.test(value) ? value : undefined;
}

export function countOf(value: unknown): number | undefined {
  return typeof value === "number" && value >= 0 && value <= countMax ? value : undefined;
}

export function lineOf(value: unknown): string {
  return typeof value === "string" ? value.slice(0, messageLengthMax).replaceAll(/\p{Cc}+/gu, " ") : "";
}
