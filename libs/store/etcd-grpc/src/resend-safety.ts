// etcd's Go client resends any call that ends with CANCELLED or DEADLINE_EXCEEDED while its own deadline has not passed.
// The server cannot know whether it has, so a call that may write never gets either status. See
// docs/internals/client-failover.md.
import { EtcdServerError } from "@triarch/etcd-server";
import { grpcCodes, grpcErrorOf, type GrpcError } from "./status.ts";

/**
 * A write's deadline timer fires this much late, so that the client usually reports its own deadline error, which is
 * the one that callers test for. At-most-once does not depend on it.
 */
export const writeDeadlineGraceMs = 100;

/** Methods that are harmless to repeat. Every other method counts as a write, so a new one is safe by default. */
const repeatablePaths: ReadonlySet<string> = new Set([
  "/etcdserverpb.KV/Range",
  "/etcdserverpb.KV/RangeStream",
  "/etcdserverpb.Watch/Watch",
  "/etcdserverpb.Lease/LeaseKeepAlive",
  "/etcdserverpb.Lease/LeaseTimeToLive",
  "/etcdserverpb.Lease/LeaseLeases",
  "/etcdserverpb.Cluster/MemberList",
  "/etcdserverpb.Maintenance/Status",
  "/etcdserverpb.Maintenance/Hash",
  "/etcdserverpb.Maintenance/HashKV",
  "/etcdserverpb.Maintenance/Snapshot",
  "/v3electionpb.Election/Leader",
  "/v3electionpb.Election/Observe",
  "/grpc.health.v1.Health/Check",
  "/grpc.health.v1.Health/Watch",
]);

export function mayWrite(path: string): boolean {
  return !repeatablePaths.has(path);
}

/** The status for a failed write: etcd's "request timed out" replaces the two that would be resent. */
export function writeFailure(failure: GrpcError): GrpcError {
  if (failure.code !== grpcCodes.cancelled && failure.code !== grpcCodes.deadlineExceeded) return failure;
  return grpcErrorOf(new EtcdServerError({ code: "timeout", cause: "none" }, { cause: failure }));
}
