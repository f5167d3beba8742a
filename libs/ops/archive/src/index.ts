export { Catalog, type Point, type RestorableWindow, type Snapshot, type StoredFile } from "./catalog/catalog.ts";
export { clusterOfSeries, parseSnapshotName, type SavedSnapshot } from "./catalog/names.ts";
export { BackupController } from "./controller/backup-controller.ts";
export { backupLimitsDefault } from "./controller/backup-store.ts";
export type { BackupLimits, BackupStore, Installation, StoreSnapshot } from "./controller/backup-store.ts";
export { registerBackupMetrics } from "./controller/metrics.ts";
export { isQuietKey } from "./format/change-buffer.ts";
export { clockSkewMsMax, nextDueMs } from "./policy/due.ts";
export {
  backupKeyPrefix,
  backupKeys,
  decodeLast,
  encodeRecord,
  lastSnapshotKey,
  reviewMsMax,
  snapshotScheduleKey,
} from "./policy/records.ts";
export type { DestinationRecord, DrillRecord, GapRecord, LastSnapshot, Proposal } from "./policy/records.ts";
export { backupRecordsOf, type BackupRecords } from "./policy/report.ts";
export { checkSchedule, continuousTargets, decodeSchedule, encodeSchedule } from "./policy/schedule.ts";
export type { BackupPolicy, SnapshotSchedule } from "./policy/schedule.ts";
export { policyOfSpec, specOfPolicy, type BackupSpec } from "./policy/spec.ts";
export { basesFor, catalogOfCluster, type RestoreTarget } from "./replay/choose-base.ts";
export { ArchiveError } from "./replay/errors.ts";
export { readChanges, type ArchivedChange, type ChangeSource, type ReachedPoint } from "./replay/read-changes.ts";
export { PointWriter } from "./replay/write-point.ts";
export { bucketArchive, directoryArchive, listDirectory, savedSnapshots } from "./storage/archive-folder.ts";
export type { ArchiveFolder } from "./storage/archive-folder.ts";
