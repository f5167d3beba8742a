import * as proto from "@triarch/etcd-proto";
import type { EtcdServer } from "@triarch/etcd-server";
import { bidi, unary, type Method } from "./grpc-server.ts";
import type { Service } from "./services.ts";
import { grpcErrorOf } from "./status.ts";

/** The renewals in flight on one stream. At this limit, reading pauses until half of them have completed. */
const renewalsMax = 128;

export function leaseService(server: EtcdServer): Service {
  return {
    "etcdserverpb.Lease/LeaseGrant": unary(proto.LeaseGrantRequest, proto.LeaseGrantResponse, (request) =>
      server.leaseGrant(request),
    ),
    "etcdserverpb.Lease/LeaseRevoke": unary(proto.LeaseRevokeRequest, proto.LeaseRevokeResponse, (request) =>
      server.leaseRevoke(request),
    ),
    "etcdserverpb.Lease/LeaseTimeToLive": unary(
      proto.LeaseTimeToLiveRequest,
      proto.LeaseTimeToLiveResponse,
      (request) => server.leaseTimeToLive(request),
    ),
    "etcdserverpb.Lease/LeaseLeases": unary(proto.LeaseLeasesRequest, proto.LeaseLeasesResponse, () =>
      server.leaseLeases(),
    ),
    "etcdserverpb.Lease/LeaseKeepAlive": keepAlive(server),
  };
}

/** Responses are sent in request order. A client that sends faster than it is served gets backpressure. */
function keepAlive(server: EtcdServer): Method {
  return bidi(proto.LeaseKeepAliveRequest, proto.LeaseKeepAliveResponse, (out, _context, { end, resume }) => {
    let last: Promise<void> = Promise.resolve();
    let waiting = 0;
    return {
      onMessage(request) {
        waiting += 1;
        const response = server.leaseKeepAlive(request);
        response.catch(() => undefined); // the rejection is handled below, in order
        last = last.then(async () => {
          try {
            out.send(await response);
          } catch (error) {
            end(grpcErrorOf(error));
          } finally {
            waiting -= 1;
            if (waiting === renewalsMax / 2) resume();
          }
        });
        return waiting < renewalsMax;
      },
      onHalfClose: () => void last.then(() => end()),
      onClose: () => undefined,
    };
  });
}
