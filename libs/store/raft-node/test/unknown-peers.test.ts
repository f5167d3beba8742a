import t from "tap";
import { connect, type Socket } from "node:net";
import { once } from "node:events";
import { makeMessage } from "@triarch/raft";
import { waitFor } from "@triarch/test-support";
import { frame, FrameReader, frameTypes, messageFrames } from "../src/transport/frames.ts";
import { decodeHelloResponse, encodeHello } from "../src/transport/handshake.ts";
import { proposeAll, TestCluster, type TestMember } from "./support.ts";

const hello = { version: 1, clusterId: 0xc1n, memberId: 2n, to: 1n, kind: "control" } as const;

/** Dials as a peer with a custom hello. */
async function dialAs(cluster: TestCluster, fields: object): Promise<{ socket: Socket; refusal: string }> {
  const address = cluster.members[0]?.node?.peerAddress;
  const socket = connect(address ?? { port: 0 });
  socket.on("error", () => undefined);
  await once(socket, "connect");
  const response = new Promise<string>((resolve) => {
    const reader = new FrameReader();
    socket.on("data", (chunk: Uint8Array) =>
      reader.push(chunk, ({ type, bytes, start, end }) => {
        if (type === frameTypes.helloResponse) resolve(decodeHelloResponse(bytes.subarray(start, end)).refusal);
      }),
    );
  });
  socket.write(frame(frameTypes.hello, encodeHello({ ...hello, ...fields })));
  return { socket, refusal: await response };
}

t.test("unknown peers are rejected with a reason and disconnected", async (t) => {
  const cluster = new TestCluster(t, [1n]);
  await cluster.start();
  for (const [fields, reason] of [
    [{ clusterId: 5n }, /cluster 5 is not c1/],
    [{ to: 9n }, /member 9 was called, this is 1/],
    [{ memberId: 1n }, /own id/],
    [{ version: 2, versionMax: 3 }, /unsupported version skew: peer protocol version 2 to 3 against 1/],
    [{ version: 99 }, /protocol version 99/],
  ] as const) {
    const { socket, refusal } = await dialAs(cluster, fields);
    t.match(refusal, reason);
    if (!socket.destroyed) await once(socket, "close");
  }
});

t.test("a peer that breaks the protocol is cut off, and the member lives", async (t) => {
  const cluster = new TestCluster(t, [1n]);
  await cluster.start();
  for (const bytes of [
    Buffer.from("GET / HTTP/1.1\r\n\r\n"),
    frame(99 as 1, new Uint8Array(3)),
    frame(frameTypes.message, Uint8Array.of(8, 99)),
    frame(frameTypes.snapshotChunk, new Uint8Array(3)),
    messageFrames([makeMessage("MsgApp", { from: 3n, to: 1n, term: 90 })], 0),
    messageFrames([makeMessage("MsgApp", { from: 2n, to: 7n, term: 90 })], 0),
  ]) {
    const { socket } = await dialAs(cluster, {});
    socket.write(bytes);
    socket.resume();
    await once(socket, "close");
  }
  const { node } = await cluster.leader();
  t.ok(node.term < 90, "nothing of it reached Raft");
  proposeAll(node, ["alive"]);
  await cluster.applied(1);
});

t.test("both sides report a member of another cluster at a peer's address", async (t) => {
  const cluster = new TestCluster(t, [1n, 2n]);
  const [member1, two] = cluster.members as [TestMember, TestMember];
  await cluster.startOne(member1);
  await cluster.startOne(two, { clusterId: 0xbadn });
  await waitFor(() => member1.node?.status().peers[0]?.link === "refused", { what: "refused" });
  t.match(member1.node?.status().peers[0]?.lastRefusal, /cluster c1 is not bad/);
  await waitFor(() => two.node?.status().peers[0]?.link === "refused", { what: "refused there, too" });
});

t.test("a removed member is rejected with that reason, also by peers that started later", async (t) => {
  const cluster = new TestCluster(t, [1n, 2n]);
  const [member1, two] = cluster.members as [TestMember, TestMember];
  const reported: string[] = [];
  await cluster.startOne(member1, { isRemoved: (id) => id === 2n });
  await cluster.startOne(two, { onRemoved: (rejection) => void reported.push(rejection) });
  await waitFor(() => reported.length > 0, { what: "told" });
  t.strictSame(reported, ["member 2 was removed from the cluster"]);
  t.equal(two.node?.status().peers[0]?.link, "refused");
  const { refusal } = await dialAs(cluster, { kind: "bulk" });
  t.match(refusal, /member 2 was removed/);
});

t.test("a member that lost its log is rejected, inbound and outbound, and stops", async (t) => {
  const cluster = new TestCluster(t, [1n, 2n, 3n]);
  const hasStarted = (id: bigint): boolean => id === 3n;
  const [member1, two, three] = cluster.members as [TestMember, TestMember, TestMember];
  await cluster.start([member1, two], { hasStarted });
  const { node } = await cluster.leader();
  proposeAll(node, ["a"]);
  await cluster.applied(1);
  await cluster.startOne(three);
  await waitFor(() => three.fatal.length > 0, { what: "it to end" });
  t.match(three.fatal[0], { name: "RaftNodeError", failure: "lostLog", message: /member 3 .* comes without its log/ });
  t.equal(three.machine.items.length, 0, "nothing reached it, so that its log stays as it is");
  await cluster.stopOne(three);
  three.fatal.length = 0;
  await cluster.startOne(three);
  await waitFor(() => three.fatal.length > 0, { what: "it to end again" });
  await cluster.stopOne(three);
});

t.test("a proposal forwarded in another term is dropped", async (t) => {
  const cluster = new TestCluster(t, [1n]);
  await cluster.start();
  const { node } = await cluster.leader();
  const { socket } = await dialAs(cluster, { kind: "bulk" });
  const proposal = (text: string): ReturnType<typeof makeMessage> =>
    makeMessage("MsgProp", {
      from: 2n,
      to: 1n,
      entries: [{ term: 0, index: 0, type: "normal", data: new TextEncoder().encode(text) }],
    });
  socket.write(messageFrames([proposal("late")], node.term - 1));
  socket.write(messageFrames([proposal("early")], node.term + 1));
  socket.write(messageFrames([proposal("in time")], node.term));
  await cluster.applied(1);
  t.strictSame(cluster.members[0]?.machine.items, ["in time"]);
  socket.destroy();
});

t.test("a member sees the application version of its connected peers only", async (t) => {
  const cluster = new TestCluster(t, [1n, 2n], { applicationVersion: 37 });
  await cluster.start();
  const version = () => cluster.members[0]?.node?.status().peers[0]?.applicationVersion;
  await waitFor(() => version() === 37, { what: "the peer's version" });
  await cluster.members[1]?.node?.stop();
  await waitFor(() => version() === undefined, { what: "no version" });

  const unversioned = new TestCluster(t, [1n, 2n]);
  await unversioned.start();
  const link = () => unversioned.members[0]?.node?.status().peers[0];
  await waitFor(() => link()?.link === "connected", { what: "a connection" });
  t.equal(link()?.applicationVersion, 0, "a peer that announces none, as earlier releases");
});
