export { isUnseenMirror, withMirroredBackup } from "./backup-mirror.ts";
export { backupRequestOf, withBackupRequest, type BackupRequest } from "./backup-request.ts";
export { type BackupStatus } from "./backup-status.ts";
export {
  clusterName,
  objectDefinitions,
  objectRefs,
  objectsApiVersion,
  objectsGroup,
  type ClusterObject,
  type ObjectKinds,
} from "./definitions.ts";
export {
  recordWithoutRun,
  withRecord,
  type DrillObject,
  type DrillRecord,
  type DrillSchedule,
} from "./drill-object.ts";
export { hostStatusOf, type HostObject, type HostStatus } from "./host-status.ts";
