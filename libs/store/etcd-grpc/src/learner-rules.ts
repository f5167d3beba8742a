// A learner does not vote and may lag, so it serves only requests that tolerate that. Source: etcd
// server/etcdserver/api/v3rpc/interceptor.go.
import type { RangeRequest } from "@triarch/etcd-proto";
import type { EtcdServer } from "@triarch/etcd-server";
import type { CallContext, Method, Outgoing } from "./grpc-server.ts";
import { GrpcError, grpcCodes } from "./status.ts";

const rangePath = "/etcdserverpb.KV/Range";
const alwaysServed: ReadonlySet<string> = new Set([
  "/etcdserverpb.Maintenance/Status",
  "/etcdserverpb.Maintenance/Snapshot",
  "/triarch.Maintenance/RoundTrips",
]);

/** Wraps the methods so that a learner rejects everything except Status, Snapshot, RoundTrips and serializable ranges. */
export function withLearnerRules(
  server: Pick<EtcdServer, "isLearner">,
  methods: ReadonlyMap<string, Method>,
): ReadonlyMap<string, Method> {
  return new Map([...methods].map(([path, method]) => [path, alwaysServed.has(path) ? method : guarded(path, method)]));

  function guarded(path: string, method: Method): Method {
    const rejectOnLearner = (request?: unknown): void => {
      if (!server.isLearner()) return;
      if (path === rangePath && (request as RangeRequest).serializable) return;
      throw new GrpcError(grpcCodes.failedPrecondition, "etcdserver: rpc not supported for learner");
    };
    switch (method.kind) {
      case "unary":
        return {
          ...method,
          call: async (request: never, context: CallContext) => {
            rejectOnLearner(request);
            return method.call(request, context);
          },
        };
      case "serverStream":
        return {
          ...method,
          call: async (request: never, out: Outgoing<never>, context: CallContext) => {
            rejectOnLearner();
            return method.call(request, out, context);
          },
        };
      case "bidi":
        return {
          ...method,
          open: (out, context, control) => {
            rejectOnLearner();
            return method.open(out, context, control);
          },
        };
    }
  }
}
