/** Messages of `etcdserverpb.Watch`. Source: etcd api/etcdserverpb/rpc.proto. */
import { defineMessage, field as f, type Init, type Value } from "@triarch/protobuf";
import { ResponseHeader } from "./kv.ts";
import { Event } from "./mvccpb.ts";

export const WatchFilter = { noPut: 0, noDelete: 1 } as const;

export const WatchCreateRequest = defineMessage("etcdserverpb.WatchCreateRequest", {
  key: f.bytes(1),
  rangeEnd: f.bytes(2),
  startRevision: f.int64(3),
  progressNotify: f.boolean(4),
  /** `WatchFilter` */
  filters: f.repeatedEnumeration(5, ["NOPUT", "NODELETE"]),
  prevKv: f.boolean(6),
  watchId: f.int64(7),
  fragment: f.boolean(8),
});
export type WatchCreateRequest = Value<typeof WatchCreateRequest>;

const WatchCancelRequest = defineMessage("etcdserverpb.WatchCancelRequest", { watchId: f.int64(1) });
type WatchCancelRequest = Value<typeof WatchCancelRequest>;

const WatchProgressRequest = defineMessage("etcdserverpb.WatchProgressRequest", {});
type WatchProgressRequest = Value<typeof WatchProgressRequest>;

/** A oneof: exactly one is set. */
export const WatchRequest = defineMessage("etcdserverpb.WatchRequest", {
  createRequest: f.nested(1, () => WatchCreateRequest),
  cancelRequest: f.nested(2, () => WatchCancelRequest),
  progressRequest: f.nested(3, () => WatchProgressRequest),
});
export type WatchRequest = Value<typeof WatchRequest>;

export const WatchResponse = defineMessage("etcdserverpb.WatchResponse", {
  header: f.nested(1, () => ResponseHeader),
  watchId: f.int64(2),
  created: f.boolean(3),
  canceled: f.boolean(4),
  compactRevision: f.int64(5),
  cancelReason: f.string(6),
  fragment: f.boolean(7),
  events: f.list(11, () => Event),
});
export type WatchResponse = Value<typeof WatchResponse>;
export type WatchResponseInit = Init<typeof WatchResponse>;
