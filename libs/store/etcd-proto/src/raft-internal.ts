/**
 * The payload of a log entry: one request and the user who made it. Source: etcd api/etcdserverpb/raft_internal.proto.
 */
import { defineMessage, field as f, type Init, type Value } from "@triarch/protobuf";
import * as auth from "./auth.ts";
import { ClusterMemberAttrSetRequest, ClusterVersionSetRequest, DowngradeInfoSetRequest } from "./cluster.ts";
import { CompactionRequest, DeleteRangeRequest, PutRequest, RangeRequest, TxnRequest } from "./kv.ts";
import { LeaseCheckpointRequest, LeaseGrantRequest, LeaseRevokeRequest } from "./lease.ts";
import { AlarmRequest } from "./maintenance.ts";

export const RequestHeader = defineMessage("etcdserverpb.RequestHeader", {
  id: f.id(1),
  username: f.string(2),
  authRevision: f.uint64(3),
  requesterMemberId: f.id(4),
});
export type RequestHeader = Value<typeof RequestHeader>;

/** A triarch extension: continues at `revision`, and compacts all before it. */
const SkipRevisionsRequest = defineMessage("triarch.SkipRevisionsRequest", { revision: f.int64(1) });

/** Exactly one request is set. */
export const InternalRaftRequest = defineMessage("etcdserverpb.InternalRaftRequest", {
  id: f.id(1),
  range: f.nested(3, () => RangeRequest),
  put: f.nested(4, () => PutRequest),
  deleteRange: f.nested(5, () => DeleteRangeRequest),
  txn: f.nested(6, () => TxnRequest),
  compaction: f.nested(7, () => CompactionRequest),
  leaseGrant: f.nested(8, () => LeaseGrantRequest),
  leaseRevoke: f.nested(9, () => LeaseRevokeRequest),
  alarm: f.nested(10, () => AlarmRequest),
  leaseCheckpoint: f.nested(11, () => LeaseCheckpointRequest),
  header: f.nested(100, () => RequestHeader),
  authEnable: f.nested(1000, () => auth.AuthEnableRequest),
  authDisable: f.nested(1011, () => auth.AuthDisableRequest),
  authenticate: f.nested(1012, () => auth.InternalAuthenticateRequest),
  authStatus: f.nested(1013, () => auth.AuthStatusRequest),
  authUserAdd: f.nested(1100, () => auth.AuthUserAddRequest),
  authUserDelete: f.nested(1101, () => auth.AuthUserDeleteRequest),
  authUserGet: f.nested(1102, () => auth.AuthUserGetRequest),
  authUserChangePassword: f.nested(1103, () => auth.AuthUserChangePasswordRequest),
  authUserGrantRole: f.nested(1104, () => auth.AuthUserGrantRoleRequest),
  authUserRevokeRole: f.nested(1105, () => auth.AuthUserRevokeRoleRequest),
  authUserList: f.nested(1106, () => auth.AuthUserListRequest),
  authRoleList: f.nested(1107, () => auth.AuthRoleListRequest),
  authRoleAdd: f.nested(1200, () => auth.AuthRoleAddRequest),
  authRoleDelete: f.nested(1201, () => auth.AuthRoleDeleteRequest),
  authRoleGet: f.nested(1202, () => auth.AuthRoleGetRequest),
  authRoleGrantPermission: f.nested(1203, () => auth.AuthRoleGrantPermissionRequest),
  authRoleRevokePermission: f.nested(1204, () => auth.AuthRoleRevokePermissionRequest),
  clusterVersionSet: f.nested(1300, () => ClusterVersionSetRequest),
  clusterMemberAttrSet: f.nested(1301, () => ClusterMemberAttrSetRequest),
  downgradeInfoSet: f.nested(1302, () => DowngradeInfoSetRequest),
  skipRevisions: f.nested(2000, () => SkipRevisionsRequest),
});
export type InternalRaftRequest = Value<typeof InternalRaftRequest>;
export type InternalRaftRequestInit = Init<typeof InternalRaftRequest>;
