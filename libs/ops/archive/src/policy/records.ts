// The keys of the store through which masters, supervisors and commands coordinate backups. All values are JSON.
import { parseUntrustedJson, utf8, utf8Text } from "@triarch/base";
import type { BackupPolicy } from "./schedule.ts";

export const backupKeyPrefix = "/triarch/snapshots/";
export const snapshotScheduleKey = `${backupKeyPrefix}schedule`;
export const lastSnapshotKey = `${backupKeyPrefix}last`;

export const backupKeys = {
  history: `${backupKeyPrefix}history`,
  proposal: `${backupKeyPrefix}proposal`,
  bucket: `${backupKeyPrefix}bucket`,
  gap: `${backupKeyPrefix}gap`,
  drill: `${backupKeyPrefix}drill`,
  check: (member: string): string => `${backupKeyPrefix}checks/${member}`,
  directory: (member: string): string => `${backupKeyPrefix}directories/${member}`,
} as const;

export interface LastSnapshot {
  readonly atMs: number;
  /** The member that led. */
  readonly member: string;
  /** With `file`, only the upload failed. */
  readonly error?: string | undefined;
  readonly file?: string;
  readonly revision?: number;
  readonly sizeBytes?: number;
  /** HashKV of the restored copy, equal to the store's. */
  readonly hash?: number;
  readonly durationMs: number;
  /** When the last good one began. Absent if there is none. */
  readonly goodAtMs?: number | undefined;
  /** Absent in 0.2.0, like `liveBytes`. */
  readonly series?: string;
  readonly liveBytes?: number;
}

/** Names one unbroken sequence of revisions. A restore omits it, and a store with other members replaces it. */
export interface HistoryRecord {
  readonly storeId: string;
  readonly id: string;
}

/** A policy that takes effect only after every voter has checked it. */
export interface Proposal {
  readonly id: string;
  readonly policy: BackupPolicy;
  /** The modification revision of the schedule that it was derived from; 0 if there was none. */
  readonly basedOn: number;
  readonly outcome?: "accepted" | "rejected";
  readonly reason?: string | undefined;
}

/** A voter without a result after this time is down, or runs a version without checks. */
export const reviewMsMax = 30_000;

export interface PolicyCheck {
  readonly proposalId: string;
  readonly error?: string;
  /** Must be equal on all members. */
  readonly keyId?: string;
}

/** The state of one member's directory, or of the bucket. It is written only when it changes. */
export interface DestinationRecord {
  readonly series: string;
  readonly member: string;
  readonly location: string;
  /** The start of the newest restorable window. */
  readonly restorableFromMs?: number | undefined;
  readonly error?: string | undefined;
  readonly failingSinceMs?: number | undefined;
}

/** The latest period whose changes were not archived. */
export interface GapRecord {
  readonly location: string;
  readonly afterRevision: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface DrillRecord {
  readonly atMs: number;
  readonly passed: boolean;
  readonly detail: string;
}

export function encodeRecord(record: object): Uint8Array {
  return utf8(JSON.stringify(record));
}

/** @returns undefined if the value is absent or not a JSON object */
export function decodeRecord<Record extends object>(value: Uint8Array | undefined): Record | undefined {
  try {
    const parsed = value === undefined ? undefined : parseUntrustedJson(utf8Text(value));
    return typeof parsed === "object" && parsed !== null ? (parsed as Record) : undefined;
  } catch {
    return undefined;
  }
}

/** @returns undefined if there is no readable result, in which case a snapshot is due */
export function decodeLast(value: Uint8Array | undefined): LastSnapshot | undefined {
  return decodeRecord<LastSnapshot>(value);
}
