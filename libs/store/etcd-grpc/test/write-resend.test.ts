// Each way in which a write that has reached the store can end, checked against what Go clients resend.
import { once } from "node:events";
import { connect, constants } from "node:http2";
import { utf8 } from "@triarch/base";
import * as proto from "@triarch/etcd-proto";
import { EtcdServerError, type EtcdServerFailure } from "@triarch/etcd-server";
import { createRegistry, silentLogger } from "@triarch/telemetry";
import t, { type Test } from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { connectEtcd, GrpcError, grpcCodes, startEtcdGrpc } from "../src/index.ts";
import { mayWrite } from "../src/resend-safety.ts";
import { changed } from "./changed-server.ts";
import { startLoneStore } from "./lone-store.ts";
import { RawCall } from "./raw-call.ts";
import { recordFrames } from "./frame-recorder.ts";

const store = await startLoneStore(t.testdir({}));
t.teardown(() => store.close());
const types = { input: proto.PutRequest, output: proto.PutResponse };

/** A port whose puts stay in flight until the test fails them. */
async function stalledPort(t: Test) {
  const arrived = Promise.withResolvers<void>();
  const result = Promise.withResolvers<proto.PutResponse>();
  const seen = { puts: 0 };
  const put = (): Promise<proto.PutResponse> => {
    seen.puts += 1;
    arrived.resolve();
    return result.promise;
  };
  const server = changed(store.server, { put });
  const registry = createRegistry();
  const port = await startEtcdGrpc(
    {
      server,
      host: "127.0.0.1",
      port: 0,
      tls: undefined,
      logger: silentLogger,
      registry,
    },
    { platform },
  );
  t.teardown(() => port.close());
  return { port, seen, arrived: arrived.promise, fail: result.reject };
}

async function writeInFlight(t: Test, headers: Record<string, string> = {}) {
  const stalled = await stalledPort(t);
  const recorder = await recordFrames(t, stalled.port.url);
  const session = connect(recorder.url).on("error", () => undefined);
  t.teardown(() => session.destroy());
  const call = new RawCall(session, "/etcdserverpb.KV/Put", types, headers);
  call.send({ key: utf8("k") });
  call.stream.end();
  await stalled.arrived;
  return { ...stalled, recorder, session, call };
}

t.test("the deadline of a write is UNAVAILABLE", async (t) => {
  const { call } = await writeInFlight(t, { "grpc-timeout": "900m" });
  t.same(await call.ended, { code: grpcCodes.unavailable, message: "etcdserver: request timed out" });
});

t.test("a write never ends with CANCELLED or DEADLINE_EXCEEDED, whatever its handler throws", async (t) => {
  for (const code of [grpcCodes.cancelled, grpcCodes.deadlineExceeded]) {
    const { call, fail } = await writeInFlight(t);
    fail(new GrpcError(code, "context canceled"));
    t.equal((await call.ended).code, grpcCodes.unavailable);
  }
  for (const name of ["KV/Txn", "KV/DeleteRange", "KV/Compact", "Cluster/MemberAdd", "Auth/UserAdd", "KV/Future"]) {
    t.ok(mayWrite(`/etcdserverpb.${name}`), name);
  }
});

t.test("an unknown outcome is UNAVAILABLE with a message that clientv3 does not retry", async (t) => {
  const failures: EtcdServerFailure[] = [
    { code: "timeout", cause: "none" },
    { code: "timeout", cause: "leaderFailure" },
    { code: "leaderChanged" },
    { code: "unreachable" },
    { code: "stopped" },
  ];
  for (const failure of failures) {
    const { call, fail } = await writeInFlight(t);
    fail(new EtcdServerError(failure));
    t.match(await call.ended, { code: grpcCodes.unavailable, message: /^etcdserver: / }, failure.code);
  }
});

for (const cause of ["shutdown", "too many pings"]) {
  t.test(`${cause}: no GOAWAY or reset marks the write as unprocessed`, async (t) => {
    const { port, session, call, recorder } = await writeInFlight(t);
    const streamId = call.stream.id ?? Infinity;
    if (cause === "shutdown") await port.close();
    else for (let count = 0; count < 5; count++) session.ping(() => undefined);
    await recorder.ended;
    const resent = [constants.NGHTTP2_CANCEL, constants.NGHTTP2_REFUSED_STREAM, constants.NGHTTP2_PROTOCOL_ERROR];
    t.same(
      recorder.resetCodes.filter((code) => resent.includes(code)),
      [],
    );
    t.same(
      recorder.lastStreamIds.filter((id) => id < streamId),
      [],
    );
    if (cause !== "shutdown") t.ok(recorder.lastStreamIds.length > 0, "a GOAWAY was recorded");
    if (!call.stream.destroyed) await once(call.stream, "close").catch(() => undefined);
    t.equal((await call.ended).code, -1, "there is no status");
  });
}

t.test("our own client sends a write once", async (t) => {
  const { port, seen, arrived, fail } = await stalledPort(t);
  const client = connectEtcd({ url: port.url }, { platform });
  t.teardown(() => client.close());
  const put = client.put({ key: utf8("k") });
  await arrived;
  fail(new EtcdServerError({ code: "leaderChanged" }));
  await t.rejects(put, { code: grpcCodes.unavailable });
  t.equal(seen.puts, 1);
});
