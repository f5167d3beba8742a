export { Catalog, type Point, type RecoveryFile, type RestorableWindow, type Snapshot } from "./catalog/catalog.ts";
export { follows, headsOf, historiesOf, type History } from "./catalog/histories.ts";
export { describeRewind, rewindsOf } from "./catalog/rewinds.ts";
export { clusterOfSeries, historyOfSeries, parseSnapshotName } from "./catalog/names.ts";
export { backupExtension, type BackupSettings } from "./controller/backup-extension.ts";
export type { BackupLimits } from "./controller/backup-store.ts";
export { isQuietKey } from "./format/change-buffer.ts";
export { sealingKeyName, type RecoveryContent } from "./format/recovery-file.ts";
export { clockSkewMsMax, nextDueMs } from "./policy/due.ts";
export {
  backupKeyPrefix,
  backupKeys,
  encodeRecord,
  lastSnapshotKey,
  policyStateOf,
  reviewMsMax,
  snapshotScheduleKey,
} from "./policy/records.ts";
export type {
  DestinationRecord,
  DrillRecord,
  GapRecord,
  LastSnapshot,
  LeaderRecord,
  PolicyState,
  Proposal,
} from "./policy/records.ts";
export { backupRecordsOf, type BackupRecords } from "./policy/report.ts";
export { checkSchedule, continuousTargets, decodeSchedule, encodeSchedule } from "./policy/schedule.ts";
export type { BackupPolicy, SnapshotSchedule } from "./policy/schedule.ts";
export { policyOfSpec, specOfPolicy, type BackupSpec } from "./policy/spec.ts";
export {
  volumeBackupsOf,
  volumesFolder,
  volumeSourcesAfter,
  volumeSourcesKey,
  withVolumeAgreement,
} from "./policy/volumes.ts";
export type { VolumeBackups, VolumeDestination } from "./policy/volumes.ts";
export { runVolumeGateway, volumeExtension } from "./volumes/volume-extension.ts";
export { basesFor, catalogOfCluster, type RestoreTarget } from "./replay/choose-base.ts";
export { catalogOfHistory, chooseHistory, historiesIn, type HistoryChoice } from "./replay/choose-history.ts";
export { ArchiveError } from "./replay/errors.ts";
export { ArchiveReader, type ChangeSource } from "./replay/file-reader.ts";
export { readChanges, type ReachedPoint } from "./replay/read-changes.ts";
export { PointWriter } from "./replay/write-point.ts";
export { bucketArchive, directoryArchive, listDirectory } from "./storage/archive-folder.ts";
export { ageDecrypter, ageEncrypter, generateAgeKey, readIdentities, recipientsOf } from "./io/age.ts";
export { bundleArchive, type Attachments } from "./io/archives.ts";
export { readBundle, type BundleDescription } from "./io/bundle-files.ts";
export { BackupError } from "./io/errors.ts";
export { gzipped, syncPath, writeChunks, type Chunks, type WriteLimits } from "./io/files.ts";
export { isTransientKeyFile } from "./io/key-file.ts";
export { openS3Folder } from "./io/open-s3.ts";
export { cipherOf, encrypterOf, protectionOf, type Protection } from "./io/protection.ts";
export { withoutReplacedKeys, type RecoveryRecipient } from "./io/replaced-keys.ts";
export { commitReplacement, finishReplacement, keptFolders, replacementPaths } from "./io/replacement.ts";
export { isS3Url, s3Addressings, type S3Location } from "./io/s3-location.ts";
export { largeTemporaryDirectory } from "./io/scratch.ts";
export { readSnapshotKey } from "./io/sealed.ts";
export { chunksOf, unpackSnapshot, type UnpackedSnapshot, type UnpackOptions } from "./io/unpack.ts";
