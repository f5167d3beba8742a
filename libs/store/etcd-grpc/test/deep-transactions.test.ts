// A request is nested one message deeper in the log than on the wire, and JSON has no depth limit of its own. An
// undecodable entry would crash every member, and again on every restart.
import { connect } from "node:http2";
import t from "tap";
import { utf8 } from "@triarch/base";
import { TxnRequest, TxnResponse, type TxnRequestInit } from "@triarch/etcd-proto";
import { nestingDepthMax } from "@triarch/protobuf";
import { startPlainPort } from "./plain-port.ts";
import { RawCall } from "./raw-call.ts";

const port = await startPlainPort(t.testdir({}));
t.teardown(() => port.close());
const session = connect(port.url);
t.teardown(() => session.destroy());

/** Each level is two messages: an operation and its transaction. */
const levelsOnTheWireMax = nestingDepthMax / 2;
const key = utf8("k");

function nested(levels: number): TxnRequestInit {
  return levels === 0 ? {} : { success: [{ requestTxn: nested(levels - 1) }] };
}

function overGrpc(request: TxnRequestInit): Promise<unknown> {
  const call = new RawCall(session, "/etcdserverpb.KV/Txn", { input: TxnRequest, output: TxnResponse });
  call.send(request);
  call.stream.end();
  return call.ended;
}

t.test("a transaction that fits the wire but not the log is rejected, and the member keeps running", async (t) => {
  t.match(await overGrpc(nested(levelsOnTheWireMax)), { code: 13, message: /nested deeper than 100/ });
  t.match(await overGrpc(nested(levelsOnTheWireMax - 1)), { code: 0 });
});

t.test("so is a deeper one in JSON, also where a put beside it keeps it from being counted", async (t) => {
  for (const request of [nested(100), { success: [{ requestPut: { key }, requestTxn: nested(200) }] }]) {
    const body = JSON.stringify(TxnRequest.toJson(request));
    const response = await fetch(`${port.url}/v3/kv/txn`, { method: "POST", body });
    t.equal(response.status, 400);
    t.match(await response.text(), /nested deeper than 100/);
  }
  t.equal((await port.server.put({ key, prevKv: true })).prevKv, undefined, "nothing was written");
});
