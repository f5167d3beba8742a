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
export { drainStep, evictPods, needsEviction, setUnschedulable, type RemainingPod } from "./api/drain.ts";
export { eachObject, listObjects } from "./api/list-objects.ts";
export { applyObject, hasStatus, ifExists, objectKey } from "./api/objects.ts";
export { releaseLease } from "./api/release-lease.ts";
export { isApiReady, serverClient, type ServerClientOptions } from "./api/server-client.ts";
export { readBackupRecords } from "./store/backup-records.ts";
export {
  findMember,
  MemberAccess,
  type AccessOptions,
  type ClusterView,
  type MemberView,
} from "./store/member-access.ts";
