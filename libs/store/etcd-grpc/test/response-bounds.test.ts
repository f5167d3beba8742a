import { constants } from "node:http2";
import { setTimeout as delay } from "node:timers/promises";
import { utf8 } from "@triarch/base";
import * as proto from "@triarch/etcd-proto";
import t from "tap";
import { encodeFrame } from "../src/frames.ts";
import { kvService } from "../src/kv-service.ts";
import { startEtcdPort } from "./etcd-port.ts";
import { callOnce, openSession, RawCall } from "./raw-call.ts";

t.setTimeout(60_000);
const port = await startEtcdPort(t.testdir({}), { limits: { responseStallTimeoutMs: 500 } });
const session = openSession(port);
t.teardown(() => {
  session.destroy();
  return port.close();
});

t.test("an unread range or snapshot is cut, and a quiet watch is not", async (t) => {
  await port.server.put({ key: utf8("large"), value: new Uint8Array(300_000) });
  const watch = { input: proto.WatchRequest, output: proto.WatchResponse };
  const quiet = new RawCall(session, "/etcdserverpb.Watch/Watch", watch);
  quiet.send({ createRequest: { key: utf8("k") } });
  const unread = (path: string, type: string, body: Uint8Array) =>
    session
      .request({ ":method": "POST", ":path": path, "content-type": type })
      .on("error", () => undefined)
      .end(body);
  const streams = [
    unread(
      "/etcdserverpb.KV/Range",
      "application/grpc",
      encodeFrame(proto.RangeRequest.encode({ key: utf8("large") })),
    ),
    unread("/etcdserverpb.Maintenance/Snapshot", "application/grpc", encodeFrame(proto.SnapshotRequest.encode({}))),
    unread("/v3/kv/range", "application/json", utf8(JSON.stringify({ key: btoa("large") }))),
  ];
  while (!streams.every(({ closed }) => closed)) await delay(20);
  for (const { rstCode } of streams) t.equal(rstCode, constants.NGHTTP2_INTERNAL_ERROR);
  await port.server.put({ key: utf8("k") });
  await t.resolves(quiet.until((received) => received.length === 2));
});

t.test("a transaction far over the operation limit is not decoded whole", async (t) => {
  const tooMany = { message: "etcdserver: too many operations in txn request" };
  const request = { success: Array.from({ length: 60_000 }, () => ({})) };
  const method = kvService(port.server)["etcdserverpb.KV/Txn"];
  const withBrokenEnd = Buffer.concat([proto.TxnRequest.encode(request), Uint8Array.of(0x12, 0x7f)]);
  t.throws(() => method?.decode(withBrokenEnd), tooMany);
  t.throws(() => method?.fromJson(request), tooMany);
  const txn = { input: proto.TxnRequest, output: proto.TxnResponse };
  t.match(await callOnce(session, "/etcdserverpb.KV/Txn", txn, request), { code: 3, ...tooMany });

  const ranges = Array.from({ length: 64 }, () => ({ requestRange: { key: utf8("k") } }));
  const compare = ranges.map(() => ({ key: utf8("k") }));
  const nested = ranges.map(() => ({ requestTxn: { compare, success: ranges, failure: ranges } }));
  const widest = { compare, success: nested, failure: nested };
  t.match(await callOnce(session, "/etcdserverpb.KV/Txn", txn, widest), { code: 0 });
});
