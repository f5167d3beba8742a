import * as proto from "@triarch/etcd-proto";
import type { EtcdServer } from "@triarch/etcd-server";
import { MvccError, txnOperationsMax } from "@triarch/mvcc";
import { withinMessageLimit } from "@triarch/protobuf";
import { unary } from "./grpc-server.ts";
import { rangeMethod } from "./range-response.ts";
import { rangeStream } from "./range-stream.ts";
import type { Service } from "./services.ts";

/** Enough for every transaction within the operation limit that nests one level of transactions. */
const txnMessagesMax = 50_000;

export function kvService(server: EtcdServer): Service {
  return {
    "etcdserverpb.KV/Range": rangeMethod(server),
    "etcdserverpb.KV/RangeStream": rangeStream(server),
    "etcdserverpb.KV/Put": unary(proto.PutRequest, proto.PutResponse, (request) => server.put(request)),
    "etcdserverpb.KV/DeleteRange": unary(proto.DeleteRangeRequest, proto.DeleteRangeResponse, (request) =>
      server.deleteRange(request),
    ),
    "etcdserverpb.KV/Txn": {
      ...unary(proto.TxnRequest, proto.TxnResponse, (request) => server.txn(request)),
      decode: (bytes) => boundedTxn(() => proto.TxnRequest.decode(bytes)),
      fromJson: (json) => boundedTxn(() => proto.TxnRequest.fromJson(json)),
    },
    "etcdserverpb.KV/Compact": unary(proto.CompactionRequest, proto.CompactionResponse, (request) =>
      server.compact(request),
    ),
  };
}

/** Stops decoding a transaction that is far over the operation limit. The store checks the exact limit. */
function boundedTxn(decode: () => proto.TxnRequest): proto.TxnRequest {
  const request = withinMessageLimit(txnMessagesMax, decode);
  if (request === undefined) throw new MvccError({ code: "tooManyOps", operationsMax: txnOperationsMax });
  return request;
}
