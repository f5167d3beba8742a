export { collectAttachments } from "./source/bundle.ts";
export { isLeftOutOfCopy } from "./copy/copy-rows.ts";
export { describeEntry, type EntryDescription } from "./inspect/describe-entry.ts";
export { downloadSnapshot, liveMembers, newestMember, withMember } from "./stores/live-members.ts";
export { diffObjects, type FieldChange } from "./inspect/object-diff.ts";
export { recoverCluster, type RecoveryResult } from "./quorum/recover-cluster.ts";
export { repairStore, type RepairResult } from "./quorum/repair-store.ts";
export { restoreCluster, type ClusterRestoreOptions } from "./restore/restore-cluster.ts";
export { outcomeLine, type ObjectOutcome } from "./namespace/outcome.ts";
export { restoreNamespace } from "./namespace/restore-namespace.ts";
export { freeBasePort, startServers } from "./inspect/scratch-cluster.ts";
export {
  belongsTo,
  openObjects,
  resolveResource,
  type ObjectRow,
  type ObjectSourceOptions,
  type SnapshotObjects,
} from "./inspect/snapshot-objects.ts";
export {
  firstChangeToUndo,
  objectHistory,
  startsDeletion,
  type HistoryEntry,
  type HistoryOptions,
} from "./inspect/object-history.ts";
export { namesPoint, parseTime, systemNow } from "./source/point-options.ts";
export { s3Location, s3Object, type S3Options } from "./source/s3-options.ts";
export { snapshotFailure } from "./source/snapshot-file.ts";
export { archiveFailure, openArchive, openSnapshot, type OpenSnapshot, type SourceOptions } from "./source/source.ts";
export {
  metadataField,
  namespaceOfKey,
  qualifiedName,
  resourceOfKey,
  type KeyResource,
} from "./rows/stored-objects.ts";
export { renderSurvey } from "./quorum/survivors.ts";
export { nextSteps } from "./stores/target.ts";
export { documentsOf, type Translation, translationOfCluster } from "./restore/old-configuration.ts";
export { isCopyTime, readClaimCopies, type ClaimCopies } from "./volumes/claim-copies.ts";
export { chooseCopy, copyText, copyTimeText, sourceOf, type VolumeCopy } from "./volumes/copy-choice.ts";
export {
  byteProgressText,
  followRestore,
  ignoreNotFound,
  readVolumeAndNode,
  restoreProgressText,
} from "./volumes/follow-restore.ts";
