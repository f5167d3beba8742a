// The keys of the store through which servers, supervisors and commands coordinate backups. All values are JSON.
import { parseUntrustedJson, utf8, utf8Text } from "@triarch/base";
import type { BackupPolicy } from "./schedule.ts";

export const backupKeyPrefix = "/triarch/snapshots/";
export const snapshotScheduleKey = `${backupKeyPrefix}schedule`;
export const lastSnapshotKey = `${backupKeyPrefix}last`;

export const backupKeys = {
  history: `${backupKeyPrefix}history`,
  anchor: `${backupKeyPrefix}anchor`,
  /** An `ArchivedState`: the bucket's tip when uploads last began to fail, for a leader that takes over meanwhile. */
  uploaded: `${backupKeyPrefix}uploaded`,
  proposal: `${backupKeyPrefix}proposal`,
  bucket: `${backupKeyPrefix}bucket`,
  gap: `${backupKeyPrefix}gap`,
  drill: `${backupKeyPrefix}drill`,
  leader: `${backupKeyPrefix}leader`,
  /** A restore that does not know the current policy writes it. See `isRetentionHeld`. */
  hold: `${backupKeyPrefix}hold`,
  volumeKey: `${backupKeyPrefix}volume-key`,
  volumeUpkeep: `${backupKeyPrefix}volume-upkeep`,
  /** The first files of a repository, while a server writes them. */
  newRepository: (repository: string): string => `${backupKeyPrefix}new-repositories/${repository}`,
  /** The empty name stands for the leader. `directory` is absolute. */
  mount: (member: string, directory: string): string => `${backupKeyPrefix}mounts/${member}${directory}`,
  check: (member: string): string => `${backupKeyPrefix}checks/${member}`,
  directory: (member: string): string => `${backupKeyPrefix}directories/${member}`,
  publish: (member: string): string => `${backupKeyPrefix}publishes/${member}`,
} as const;

/** An API server writes it without a name, as a request. The leader names a key that a quorum of the servers has. */
export interface VolumeKeyRecord {
  readonly name?: string | undefined;
}

/** The last snapshot without a digest that a member has set out to publish. */
export interface PublishRecord {
  readonly name: string;
}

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
  /** The cluster id of a store without a supervisor. Absent before 0.5.0. */
  readonly cluster?: string | undefined;
  /** Absent for the first history of a store. */
  readonly origin?: HistoryOrigin | undefined;
}

/** Why a store replaced its history. */
export interface HistoryOrigin {
  readonly parent: string;
  /** "diverged": a destination had changes that the store lacks. "unproven": it may have had. */
  readonly cause: "diverged" | "unproven" | "upgrade";
  readonly detail?: string | undefined;
  readonly atMs: number;
}

/** The sum of a history's changes up to a revision. */
export interface AnchorRecord {
  readonly history: string;
  readonly sum: string;
  /** Absent in the first, which holds for its own revision. */
  readonly revision?: number;
}

/** A state as a file's name identifies it. */
export interface ArchivedState {
  readonly revision: number;
  readonly digest: string | undefined;
}

/** A policy that takes effect only after every voter has checked it. */
export interface Proposal {
  readonly id: string;
  readonly policy: BackupPolicy;
  /** The modification revision of the schedule that it was derived from; 0 if there was none. */
  readonly basedOn: number;
  /** The operator has named the directory, so it is created, and accepted on whichever disk it is now. */
  readonly namesDirectory?: boolean | undefined;
  readonly outcome?: "accepted" | "rejected";
  readonly reason?: string | undefined;
  /** What the checks found that the operator should know. */
  readonly notes?: readonly string[];
}

/** A voter without a result after this time is down, or runs a version without checks. */
export const reviewMsMax = 30_000;

export interface PolicyCheck {
  readonly proposalId: string;
  readonly error?: string;
  /** Must be equal on all members. */
  readonly keyId?: string;
  readonly notes?: readonly string[];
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
  /** The bucket denies the deletion of expired backups, which is no failure. */
  readonly deniesDeletion?: true | undefined;
  /** The other histories of this cluster that have written here in the last minute. */
  readonly runningHistories?: readonly string[] | undefined;
  /** The other histories here that overlap with this one, so that a restore needs `--history`. */
  readonly otherHistories?: readonly string[] | undefined;
}

/** Where a member's directory was when the operator named it, or else when it was first used. */
export interface MountRecord {
  /** "/" unless the directory is on a disk or share that does not also hold the store. */
  readonly mountPoint: string;
}

/** What the leading server knows of the loss that the backups would survive. */
export interface LeaderRecord {
  readonly member: string;
  readonly recoveryKey?: RecoveryKeyState | undefined;
  /** Its directory is on a network file system. */
  readonly isDirectoryRemote: boolean;
}

export interface RecoveryKeyState {
  readonly recipient: string;
  readonly isExported: boolean;
  /** The private half. */
  readonly isOnServers: boolean;
  /** The public halves of the keys that it replaced. Absent if 0.4.0, which did not record them, exported it last. */
  readonly retired?: readonly string[] | undefined;
  /** New Secrets are still encrypted with a key that a replaced recovery key finds in the older backups. */
  readonly isSecretsKeyExposed?: true | undefined;
}

export type RowReader = (key: string) => { readonly value: Uint8Array; readonly modRevision: number } | undefined;

/** Nothing is pruned from the restore that wrote the hold until the next change of the policy. */
export function isRetentionHeld(read: RowReader): boolean {
  const hold = read(backupKeys.hold);
  return hold !== undefined && hold.modRevision >= (read(snapshotScheduleKey)?.modRevision ?? 0);
}

/** What a restore carries over from the newest state of the cluster that it can find. */
export interface PolicyState {
  /** The stored policy as JSON. Absent if the servers' settings apply. */
  readonly policy?: string | undefined;
  readonly isHeld: boolean;
}

export function policyStateOf(read: RowReader): PolicyState {
  const stored = read(snapshotScheduleKey);
  return { policy: stored && utf8Text(stored.value), isHeld: isRetentionHeld(read) };
}

/** The latest period whose changes were not archived, or whose files were lost. */
export interface GapRecord {
  readonly location: string;
  /** The member whose directory lost files. */
  readonly member?: string;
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
