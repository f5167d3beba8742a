import { connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { utf8 } from "@triarch/base";
import * as proto from "@triarch/etcd-proto";
import { createRegistry, silentLogger } from "@triarch/telemetry";
import t, { type Test } from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { startEtcdGrpc } from "../src/index.ts";
import { PartialMessages } from "../src/partial-messages.ts";
import type { PortLimits } from "../src/port-limits.ts";
import { startEtcdPort } from "./etcd-port.ts";
import { callOnce, openSession, RawCall } from "./raw-call.ts";

t.setTimeout(60_000);
const limits = { handshakeTimeoutMs: 1_000, idleTimeoutMs: 1_500, messageTimeoutMs: 1_000 };
const port = await startEtcdPort(t.testdir({}), { limits });
t.teardown(() => port.close());
const addressOf = (url: string) => ({ host: "127.0.0.1", port: Number(new URL(url).port) });
const range = { input: proto.RangeRequest, output: proto.RangeResponse };
const rangePath = "/etcdserverpb.KV/Range";
const watch = { input: proto.WatchRequest, output: proto.WatchResponse };
const watchPath = "/etcdserverpb.Watch/Watch";
const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const settings = "\0\0\0\x04\0\0\0\0\0";
const largeMessageHeader = Uint8Array.of(0, 0, 0x10, 0, 0);

async function plainPort(t: Test, limits: Partial<PortLimits>): Promise<string> {
  const options = { host: "127.0.0.1", port: 0, tls: undefined, logger: silentLogger, registry: createRegistry() };
  const plain = await startEtcdGrpc({ ...options, server: port.server, limits }, { platform });
  t.teardown(() => plain.close());
  return plain.url;
}

/** Sends `start`, then a byte every 100 ms unless `start` is empty. Resolves when the server has closed the connection. */
async function trickle(socket: Socket, start: string): Promise<void> {
  socket.on("error", () => undefined).resume();
  socket.write(start, "latin1");
  const timer = start === "" ? undefined : setInterval(() => socket.write("a"), 100);
  await new Promise((resolve) => socket.once("close", resolve));
  clearInterval(timer);
}

t.test("silent and trickling connections are closed at every stage", async (t) => {
  const tls = { ...addressOf(port.url), ca: port.caPem, cert: port.client.certificatePem, key: port.client.keyPem };
  const plain = addressOf(await plainPort(t, limits));
  const stages = [
    ["http/1.1", ""],
    ["http/1.1", "GET /health HTTP/1.1\r\nx: "],
    ["http/1.1", "GET /version HTTP/1.1\r\nhost: a\r\n\r\nGET /health HTTP/1.1\r\nx: "],
    ["http/1.1", "POST /v3/kv/put HTTP/1.1\r\nhost: a\r\ncontent-length: 100000\r\n\r\n"],
    ["h2", ""],
    ["h2", `${preface}\0\0\xb4\x04\0\0\0\0\0`],
    ["h2", `${preface}${settings}\0\x10\0\x01\x04\0\0\0\x01\0\x01x\x7f\xff\x0f`],
  ] as const;
  await Promise.all([
    t.resolves(trickle(connect(addressOf(port.url)), ""), "no TLS handshake"),
    t.resolves(trickle(connect(addressOf(port.url)), "\x16\x03\x01\x10\0"), "a slow TLS handshake"),
    ...stages.flatMap(([protocol, start], stage) => [
      t.resolves(trickle(connectTls({ ...tls, ALPNProtocols: [protocol] }), start), `TLS, stage ${stage}`),
      t.resolves(trickle(connect(plain), start), `plain, stage ${stage}`),
    ]),
  ]);
});

t.test("an incomplete message times out, and a quiet watch on the same connection does not", async (t) => {
  const session = openSession(port);
  t.teardown(() => session.destroy());
  const quiet = new RawCall(session, watchPath, watch);
  quiet.send({ createRequest: { key: utf8("k") } });
  const [empty, unended] = [new RawCall(session, rangePath, range), new RawCall(session, rangePath, range)];
  unended.send({ key: utf8("k") });
  const slow = new RawCall(session, watchPath, watch);
  slow.stream.write(largeMessageHeader);
  const timer = setInterval(() => slow.stream.write("a"), 100);
  const gateway = session.request({ ":method": "POST", ":path": "/v3/kv/put" }).on("error", () => undefined);
  const gatewayClosed = new Promise((resolve) => gateway.resume().once("close", resolve));
  for (const call of [slow, empty, unended]) t.match(await call.ended, { code: 14, message: /did not arrive/ });
  clearInterval(timer);
  await gatewayClosed;
  await port.server.put({ key: utf8("k") });
  await t.resolves(quiet.until((received) => received.length === 2));
});

t.test("incomplete messages are bounded, and complete ones are still served", async (t) => {
  const session = connectHttp2(await plainPort(t, { partialBytesMax: 2_000_000 }));
  t.teardown(() => session.destroy());
  const calls = Array.from({ length: 4 }, () => new RawCall(session, rangePath, range));
  for (const { stream } of calls) stream.write(Buffer.concat([largeMessageHeader, Buffer.alloc(900_000)]));
  t.match(await Promise.race(calls.map(({ ended }) => ended)), { code: 8, message: /incomplete requests/ });
  t.match(await callOnce(session, rangePath, range, { key: utf8("k") }), { code: 0 });
});

t.test("the source that holds the most memory loses its message", async (t) => {
  const partial = new PartialMessages({ messageTimeoutMs: 1, partialBytesMax: 1_000_000 }, () => 0);
  const failed: string[] = [];
  const hold = (source: string, sizeBytes: number): void =>
    partial.hold({ source, isPaused: () => false, fail: () => void failed.push(source) }, sizeBytes);
  hold("modest", 200_000);
  for (let count = 0; count < 7; count++) hold("greedy", 100_000);
  hold("modest", 100_000);
  t.same(failed, ["greedy"]);
});

t.test("a source that fills the port does not keep others out", { skip: process.platform !== "linux" }, async (t) => {
  const url = await plainPort(t, { connectionsMax: 4 });
  const sockets = Array.from({ length: 5 }, () => connect({ ...addressOf(url), localAddress: "127.0.0.2" }));
  await Promise.race(sockets.map((socket) => trickle(socket, "")));
  t.equal(sockets.filter((socket) => socket.destroyed).length, 1);
  t.equal((await fetch(`${url}/version`)).status, 200);
});
