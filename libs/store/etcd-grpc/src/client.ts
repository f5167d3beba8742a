// A small etcd client for one endpoint, with the calls that the triarch CLI needs.
import * as proto from "@triarch/etcd-proto";
import { GrpcClient, method } from "@triarch/grpc";
import type { WithPlatform } from "@triarch/platform";
import type { MessageType, Value } from "@triarch/protobuf";
import { receiveBytesMax } from "./frames.ts";
import { GrpcError, grpcCodes } from "./status.ts";

/** The largest message accepted from a server. */
const responseBytesMax = 64 * 1024 * 1024;
/** The largest message sent. No server accepts more, and an unread message would fill the session's memory. */
const requestBytesMax = receiveBytesMax;

export interface EtcdClientOptions {
  /** `https://host:port`, or `http://` for a plain port. */
  readonly url: string;
  readonly tls?: { readonly caPem: string; readonly certificatePem: string; readonly keyPem: string };
  /** For one unary call, connecting included. Default 5 s. */
  readonly timeoutMs?: number;
  /** The connection does not keep the process alive, not even during a call. */
  readonly unref?: boolean;
}

/** Methods reject with `GrpcError`: code 14 if the endpoint is unreachable, and code 4 after `timeoutMs`. */
export interface EtcdClient {
  status(): Promise<proto.StatusResponse>;
  /** @param options.linearizable false reads the member's own view, which needs no quorum */
  memberList(options?: { readonly linearizable: boolean }): Promise<Value<typeof proto.MemberListResponse>>;
  /** Membership changes. Rejections carry etcd's codes and messages. */
  memberAdd(request: proto.MemberAddRequestInit): Promise<proto.MemberAddResponse>;
  memberRemove(id: bigint): Promise<void>;
  memberUpdate(id: bigint, peerUrls: readonly string[]): Promise<void>;
  memberPromote(id: bigint): Promise<void>;
  /** Replaces a voter with a learner. Only triarch servers implement this call. */
  memberReplace(request: { readonly learnerId: bigint; readonly removedId: bigint }): Promise<void>;
  range(request: proto.RangeRequestInit): Promise<proto.RangeResponse>;
  put(request: proto.PutRequestInit): Promise<proto.PutResponse>;
  txn(request: proto.TxnRequestInit): Promise<proto.TxnResponse>;
  moveLeader(targetId: bigint): Promise<void>;
  hashKv(revision: number): Promise<proto.HashKvResponse>;
  /** See `EtcdServer.exchangeMark`. Only triarch servers implement this call. */
  exchangeMark(mark: Uint8Array): Promise<proto.ExchangeMarkResponse>;
  /** From this member to its connected peers. Only triarch servers implement this call. */
  roundTrips(): Promise<proto.RoundTripsResponse>;
  /** Streams the whole snapshot file, including its checksum. Throws if the stream ends early. */
  snapshot(signal?: AbortSignal): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}

export function connectEtcd(options: EtcdClientOptions, { platform }: WithPlatform): EtcdClient {
  const timeoutMs = options.timeoutMs ?? 5_000;
  const { url, tls } = options;
  const trust = tls && { ca: tls.caPem, cert: tls.certificatePem, key: tls.keyPem, allowPartialTrustChain: true };
  const client = new GrpcClient({
    name: url,
    timers: platform.timers,
    requestBytesMax,
    responseBytesMax,
    connect(signal) {
      const abortable: object = { signal };
      const session = platform.network.connectHttp2(url, { ...abortable, ...trust });
      if (options.unref === true) session.unref();
      return session;
    },
  });

  function unary<In, InInit, Out, OutInit>(
    path: string,
    input: MessageType<In, InInit>,
    request: InInit,
    output: MessageType<Out, OutInit>,
  ): Promise<Out> {
    const signal = platform.timers.timeout(timeoutMs);
    return client.call(method(path, input, output), request, { signal }).catch((error: unknown) => {
      throw callError(error, signal);
    });
  }

  return {
    status: () => unary("/etcdserverpb.Maintenance/Status", proto.StatusRequest, {}, proto.StatusResponse),
    memberList: (options = { linearizable: true }) =>
      unary("/etcdserverpb.Cluster/MemberList", proto.MemberListRequest, options, proto.MemberListResponse),
    memberAdd: (request) =>
      unary("/etcdserverpb.Cluster/MemberAdd", proto.MemberAddRequest, request, proto.MemberAddResponse),
    async memberRemove(id) {
      await unary("/etcdserverpb.Cluster/MemberRemove", proto.MemberRemoveRequest, { id }, proto.MemberRemoveResponse);
    },
    async memberUpdate(id, peerUrls) {
      await unary(
        "/etcdserverpb.Cluster/MemberUpdate",
        proto.MemberUpdateRequest,
        { id, peerUrls: [...peerUrls] },
        proto.MemberUpdateResponse,
      );
    },
    async memberPromote(id) {
      await unary(
        "/etcdserverpb.Cluster/MemberPromote",
        proto.MemberPromoteRequest,
        { id },
        proto.MemberPromoteResponse,
      );
    },
    async memberReplace(request) {
      await unary("/triarch.Cluster/MemberReplace", proto.MemberReplaceRequest, request, proto.MemberReplaceResponse);
    },
    range: (request) => unary("/etcdserverpb.KV/Range", proto.RangeRequest, request, proto.RangeResponse),
    txn: (request) => unary("/etcdserverpb.KV/Txn", proto.TxnRequest, request, proto.TxnResponse),
    put: (request) => unary("/etcdserverpb.KV/Put", proto.PutRequest, request, proto.PutResponse),
    hashKv: (revision) =>
      unary("/etcdserverpb.Maintenance/HashKV", proto.HashKvRequest, { revision }, proto.HashKvResponse),
    roundTrips: () => unary("/triarch.Maintenance/RoundTrips", proto.RoundTripsRequest, {}, proto.RoundTripsResponse),
    exchangeMark: (mark) =>
      unary("/triarch.Maintenance/ExchangeMark", proto.ExchangeMarkRequest, { mark }, proto.ExchangeMarkResponse),
    async moveLeader(targetId) {
      await unary(
        "/etcdserverpb.Maintenance/MoveLeader",
        proto.MoveLeaderRequest,
        { targetId },
        proto.MoveLeaderResponse,
      );
    },
    async *snapshot(signal) {
      let remaining = -1;
      const snapshot = method("/etcdserverpb.Maintenance/Snapshot", proto.SnapshotRequest, proto.SnapshotResponse);
      try {
        for await (const part of client.stream(snapshot, {}, { signal })) {
          remaining = part.remainingBytes;
          yield part.blob;
        }
      } catch (error) {
        throw callError(error, signal);
      }
      if (remaining !== 0) throw new GrpcError(grpcCodes.dataLoss, `the snapshot ended ${remaining} bytes early`);
    },
    close: () => client.closeAndWait(),
  };
}

/** The shared client rejects with the reason of a signal, for which callers expect a gRPC code. */
function callError(error: unknown, signal: AbortSignal | undefined): unknown {
  if (signal?.aborted !== true || error !== signal.reason) return error;
  const late = error instanceof Error && error.name === "TimeoutError";
  return late
    ? new GrpcError(grpcCodes.deadlineExceeded, "request timed out")
    : new GrpcError(grpcCodes.cancelled, "cancelled by the caller");
}
