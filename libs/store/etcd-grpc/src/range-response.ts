// etcdserverpb.KV/Range. A response can be a hundred megabytes, so rows are forwarded in the pieces in which they were
// read.
import { concatBytes } from "@triarch/base";
import * as proto from "@triarch/etcd-proto";
import type { EtcdServer } from "@triarch/etcd-server";
import type { EncodedRange } from "@triarch/mvcc";
import type { Method } from "./grpc-server.ts";

export function rangeMethod(server: Pick<EtcdServer, "rangeEncoded">): Method {
  return {
    kind: "unary",
    decode: (bytes) => proto.RangeRequest.decode(bytes),
    fromJson: (json) => proto.RangeRequest.fromJson(json),
    encode: encodeResponse,
    toJson: (response: EncodedRange) =>
      proto.RangeResponse.toJson(proto.RangeResponse.decode(concatBytes(encodeResponse(response)))),
    call: (request: proto.RangeRequest) => server.rangeEncoded(request),
  };
}

function encodeResponse({ header, rows, more, count }: EncodedRange): readonly Uint8Array[] {
  return [proto.RangeResponse.encode({ header }), ...rows, proto.RangeResponse.encode({ more, count })];
}
