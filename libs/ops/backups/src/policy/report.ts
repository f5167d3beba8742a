// What the store records about backups, as `status`, the Cluster object and the metrics present it.
import { utf8Text } from "@triarch/base";
import {
  backupKeys,
  decodeRecord,
  isRetentionHeld,
  lastSnapshotKey,
  snapshotScheduleKey,
  type DestinationRecord,
  type DrillRecord,
  type GapRecord,
  type HistoryRecord,
  type LastSnapshot,
  type LeaderRecord,
  type Proposal,
  type VolumeKeyRecord,
} from "./records.ts";
import { decodePolicy, type BackupPolicy } from "./schedule.ts";

export interface StoredRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly modRevision: number;
}

export interface BackupRecords {
  /** 0 if no policy is stored, so that the servers' settings apply. */
  readonly policyRevision: number;
  readonly policy: BackupPolicy | undefined;
  readonly proposal: Proposal | undefined;
  readonly last: LastSnapshot | undefined;
  /** Of the series of the last snapshot: the bucket first, then each member's directory. */
  readonly destinations: readonly DestinationRecord[];
  readonly gap: GapRecord | undefined;
  readonly drill: DrillRecord | undefined;
  readonly leader?: LeaderRecord | undefined;
  readonly isRetentionHeld?: boolean;
  readonly history?: HistoryRecord | undefined;
  readonly volumeKey?: VolumeKeyRecord | undefined;
}

/** @param rows every key with the prefix `backupKeyPrefix`. @throws RangeError | SyntaxError for an invalid policy */
export function backupRecordsOf(rows: readonly StoredRow[]): BackupRecords {
  const byKey = new Map(rows.map((row) => [utf8Text(row.key), row]));
  const read = <Record extends object>(key: string): Record | undefined => decodeRecord<Record>(byKey.get(key)?.value);
  const stored = byKey.get(snapshotScheduleKey);
  const last = read<LastSnapshot>(lastSnapshotKey);
  const history = read<HistoryRecord>(backupKeys.history);
  const directoryKeys = [...byKey.keys()].filter((key) => key.startsWith(backupKeys.directory("")));
  return {
    policyRevision: stored?.modRevision ?? 0,
    policy: stored && decodePolicy(stored.value),
    proposal: read(backupKeys.proposal),
    last,
    destinations: [backupKeys.bucket, ...directoryKeys]
      .flatMap((key) => read<DestinationRecord>(key) ?? [])
      .filter(({ series }) => series === last?.series)
      // The files of a former history no longer restore this store.
      .map((record) =>
        history === undefined || record.series.includes(`-${history.id}-`)
          ? record
          : { ...record, restorableFromMs: undefined },
      ),
    history,
    gap: read(backupKeys.gap),
    drill: read(backupKeys.drill),
    leader: read(backupKeys.leader),
    volumeKey: read(backupKeys.volumeKey),
    isRetentionHeld: isRetentionHeld((key) => byKey.get(key)),
  };
}
