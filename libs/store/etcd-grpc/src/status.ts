// The mapping from the store's failures to gRPC status codes.
import { AuthError } from "@triarch/etcd-auth";
import { EtcdServerError, type EtcdServerFailure } from "@triarch/etcd-server";
import { grpcCodes, GrpcError } from "@triarch/grpc";
import { MvccError } from "@triarch/mvcc";
import { DecodeError } from "@triarch/protobuf";

export { grpcCodes, GrpcError };

/**
 * etcd maps `tooManyRequests` and `notEnoughStartedMembers` to client-side error values, so they are sent as Unknown
 * with the matching message.
 * Source: etcd api/v3rpc/rpctypes/error.go, server/etcdserver/api/v3rpc/util.go.
 */
const serverCodes: Readonly<Record<EtcdServerFailure["code"], number>> = {
  noLeader: grpcCodes.unavailable,
  leaderChanged: grpcCodes.unavailable,
  timeout: grpcCodes.unavailable,
  tooManyRequests: grpcCodes.unknown,
  requestTooLarge: grpcCodes.invalidArgument,
  noSpace: grpcCodes.resourceExhausted,
  corrupt: grpcCodes.dataLoss,
  leaseNotFound: grpcCodes.notFound,
  leaseExists: grpcCodes.failedPrecondition,
  leaseTtlTooLarge: grpcCodes.outOfRange,
  notLeader: grpcCodes.failedPrecondition,
  badTransferee: grpcCodes.failedPrecondition,
  unreachable: grpcCodes.unavailable,
  memberNotFound: grpcCodes.notFound,
  memberExists: grpcCodes.failedPrecondition,
  peerUrlsExist: grpcCodes.failedPrecondition,
  badMemberUrls: grpcCodes.invalidArgument,
  notEnoughStartedMembers: grpcCodes.unknown,
  unhealthyCluster: grpcCodes.unavailable,
  memberNotLearner: grpcCodes.failedPrecondition,
  learnerNotReady: grpcCodes.failedPrecondition,
  tooManyLearners: grpcCodes.failedPrecondition,
  notSupported: grpcCodes.unimplemented,
  noState: grpcCodes.unavailable,
  stopped: grpcCodes.unavailable,
};

export function grpcErrorOf(error: unknown): GrpcError {
  if (error instanceof GrpcError) return error;
  if (error instanceof EtcdServerError)
    return new GrpcError(serverCodes[error.failure.code], error.message, { cause: error });
  if (error instanceof AuthError) return new GrpcError(error.grpcStatus, error.message, { cause: error });
  if (error instanceof MvccError) return new GrpcError(error.grpcStatus, error.message, { cause: error });
  if (error instanceof DecodeError) {
    return new GrpcError(grpcCodes.internal, `grpc: error unmarshalling request: ${error.message}`, { cause: error });
  }
  return new GrpcError(grpcCodes.unknown, error instanceof Error ? error.message : String(error), { cause: error });
}
