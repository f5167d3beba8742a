export { collectAttachments } from "./bundle.ts";
export { isLeftOutOfCopy } from "./copy/copy-rows.ts";
export { describeEntry, type EntryDescription } from "./describe-entry.ts";
export { downloadSnapshot, liveMembers, newestMember, withMember } from "./live-members.ts";
export { diffObjects, type FieldChange } from "./object-diff.ts";
export { recoverCluster, type RecoveryResult } from "./recover-cluster.ts";
export { repairStore, type RepairResult } from "./repair-store.ts";
export { restoreCluster, type ClusterRestoreOptions } from "./restore-cluster.ts";
export { restoreNamespace, type ObjectOutcome } from "./restore-namespace.ts";
export { freeBasePort, startMasters } from "./scratch-cluster.ts";
export {
  belongsTo,
  openObjects,
  resolveResource,
  type ObjectRow,
  type ObjectSourceOptions,
  type SnapshotObjects,
} from "./snapshot-objects.ts";
export {
  firstChangeToUndo,
  objectHistory,
  startsDeletion,
  type HistoryEntry,
  type HistoryOptions,
} from "./object-history.ts";
export { namesPoint, parseTime, systemNow, type PointOptions } from "./point-options.ts";
export { s3Location, s3Object, type S3Options } from "./s3-options.ts";
export { snapshotFailure } from "./snapshot-file.ts";
export { archiveFailure, openArchive, openSnapshot, type OpenSnapshot, type SourceOptions } from "./source.ts";
export { metadataField, namespaceOfKey, qualifiedName, resourceOfKey, type KeyResource } from "./stored-objects.ts";
export { renderSurvey } from "./survivors.ts";
export { nextSteps } from "./target.ts";
