export {
  connectWith,
  openAdminAccess,
  openCluster,
  serversOf,
  type AdminAccess,
  type ClusterConnection,
  type ClusterTarget,
} from "./admin/admin-access.ts";
export { type AccessGrant } from "./admin/remote-access.ts";
export { readingFrom } from "./admin/direct-reads.ts";
export { describeRemaining, NodeDrain, setUnschedulable } from "./api/drain.ts";
export { eachObject, listObjects } from "./api/list-objects.ts";
export { applyObject, hasStatus, ifExists, objectKey } from "./api/objects.ts";
export { releaseLease } from "./api/release-lease.ts";
export { isApiReady, serverClient, type ServerClientOptions } from "./api/server-client.ts";
export { readBackupRecords } from "./store/backup-records.ts";
export {
  findMember,
  isLearnerLimit,
  MemberAccess,
  type AccessOptions,
  type ClusterView,
  type MemberView,
} from "./store/member-access.ts";
export { isUnseenMirror, withMirroredBackup } from "./objects/backup-mirror.ts";
export { backupRequestOf, withBackupRequest, type BackupRequest } from "./objects/backup-request.ts";
export { type BackupStatus } from "./objects/backup-status.ts";
export {
  clusterName,
  objectDefinitions,
  objectRefs,
  objectsApiVersion,
  objectsGroup,
  type ClusterObject,
  type ObjectKinds,
} from "./objects/definitions.ts";
export {
  recordWithoutRun,
  withRecord,
  type DrillObject,
  type DrillRecord,
  type DrillSchedule,
} from "./objects/drill-object.ts";
export { hostStatusOf, type HostObject, type HostStatus } from "./objects/host-status.ts";
export {
  discardEnrolledKeys,
  newEnrolledKeys,
  readEnrolledKeys,
  writeEnrolledKeys,
  type EnrolledKeys,
} from "./enrollment/enrolled-keys.ts";
export { requireFreeIdentity } from "./enrollment/host-identity.ts";
export { hashSecret, HostRegistry, recordOf, recordSecret, type Versioned } from "./enrollment/host-registry.ts";
export { findLivingServer } from "./enrollment/original-cluster.ts";
export {
  formatJoinToken,
  joinGroup,
  parseJoinToken,
  protocolVersion,
  supervisorUrl,
  tokenHostKey,
  type ClusterInfo,
  type HostCredentials,
  type JoinRequest,
  type JoinResponse,
  type JoinToken,
  type SignResponse,
} from "./enrollment/protocol.ts";
export { Reservations } from "./enrollment/reservations.ts";
