export { collectAttachments } from "./bundle.ts";
export { describeEntry, type EntryDescription } from "./describe-entry.ts";
export { installStores, stageStores } from "./install.ts";
export { downloadSnapshot, liveMembers, memberWithQuorum, newestMember, withMember } from "./live-members.ts";
export { diffObjects, type FieldChange } from "./object-diff.ts";
export { restoreCluster, type ClusterRestoreOptions } from "./restore-cluster.ts";
export { restoreNamespace } from "./restore-namespace.ts";
export { freeBasePort, startMasters } from "./scratch-cluster.ts";
export {
  belongsTo,
  openObjects,
  resolveResource,
  type ObjectRow,
  type ObjectSourceOptions,
  type SnapshotObjects,
} from "./snapshot-objects.ts";
export { openSnapshot, s3Location, s3Object, snapshotFailure, type S3Options, type SourceOptions } from "./source.ts";
export { metadataField, namespaceOfKey, qualifiedName, type KeyResource } from "./stored-objects.ts";
export { renderSurvey, surveyMembers } from "./survivors.ts";
export { localTarget, loneTarget, nextSteps, serverTarget, type Target } from "./target.ts";
export { openWorkspace, type Workspace } from "./workspace.ts";
