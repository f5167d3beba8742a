import t from "tap";
import { utf8, utf8Text } from "@triarch/base";
import { FakeClock, waitFor } from "@triarch/test-support";
import { transportLimits } from "../src/limits.ts";
import { PeerRequests, PeerRequestHandler } from "../src/transport/peer-requests.ts";
import { RaftNodeError } from "../src/index.ts";
import { TestCluster } from "./support.ts";

async function failureOf(pending: Promise<unknown> | undefined): Promise<string> {
  try {
    await pending;
    return "none";
  } catch (error) {
    return error instanceof RaftNodeError ? error.failure : String(error);
  }
}

t.test("peer requests get replies; a failed handler and a stopped member are reported as unreachable", async (t) => {
  const cluster = new TestCluster(t, [1n, 2n, 3n], {
    onQuestion: async (from, payload) => {
      const text = utf8Text(payload);
      if (text === "fail") throw new Error("planted");
      if (text === "never") return new Promise<Uint8Array>(() => undefined);
      return utf8(`${from} asked ${text}`);
    },
  });
  await cluster.start();
  await cluster.leader();
  const [member1, , three] = cluster.members;
  const send = (to: bigint, text: string, timeoutMs = 5_000): Promise<string> =>
    (member1?.node?.ask(to, utf8(text), { timeoutMs }) ?? Promise.reject(new Error("no node"))).then(utf8Text);
  await waitFor(() => member1?.node?.status().peers.every(({ link }) => link === "connected") === true, {
    what: "connected",
  });
  t.strictSame(await Promise.all([send(2n, "a"), send(3n, "b"), send(2n, "c")]), [
    "1 asked a",
    "1 asked b",
    "1 asked c",
  ]);
  t.equal(await failureOf(send(2n, "fail")), "unreachable");
  t.equal(await failureOf(send(2n, "never", 1)), "timeout");
  t.equal(await failureOf(send(9n, "a")), "unreachable");
  const lost = send(3n, "never");
  lost.catch(() => undefined);
  if (three !== undefined) await cluster.stopOne(three);
  t.equal(await failureOf(lost), "unreachable");
});

t.test("replies match their requests in any order, and late or foreign ones are ignored", async (t) => {
  const questions = new PeerRequests(new FakeClock());
  const sent: Uint8Array[] = [];
  const send = (peer: bigint): Promise<Uint8Array> =>
    questions.ask({ peer, payload: utf8("q"), timeoutMs: 10, send: (bytes) => sent.push(bytes) > 0 });
  const pending = [send(2n), send(2n), send(3n)];
  const [first, second, third] = sent.map((question) => {
    let reply = new Uint8Array(0);
    new PeerRequestHandler({
      handle: async (payload) => payload,
      send: (bytes) => (reply = Uint8Array.from(bytes)),
    }).receive(question);
    return () => reply;
  });
  await new Promise((resolve) => setImmediate(resolve));
  questions.replied(3n, second?.() ?? utf8("")); // this request went to another member
  questions.replied(2n, second?.() ?? utf8(""));
  questions.replied(2n, first?.() ?? utf8(""));
  t.strictSame((await Promise.all(pending.slice(0, 2))).map(utf8Text), ["q", "q"]);
  questions.lost(3n);
  questions.replied(3n, third?.() ?? utf8(""));
  t.equal(await failureOf(pending[2]), "unreachable");
});

t.test("beyond questionsMax a peer request fails immediately, on either side", async (t) => {
  const clock = new FakeClock();
  const questions = new PeerRequests(clock);
  const send = (): Promise<Uint8Array> =>
    questions.ask({ peer: 2n, payload: utf8("q"), timeoutMs: 10, send: () => true });
  const waiting = Array.from({ length: transportLimits.peerRequestsMax }, send);
  t.equal(await failureOf(send()), "unreachable");
  clock.advance(10);
  questions.expire();
  const ends = await Promise.allSettled(waiting);
  t.ok(
    ends.every(
      (end) => end.status === "rejected" && end.reason instanceof RaftNodeError && end.reason.failure === "timeout",
    ),
  );

  const outcomes: number[] = [];
  const replies = new PeerRequestHandler({
    handle: () => new Promise(() => undefined),
    send: (reply) => outcomes.push(reply[4] ?? -1),
  });
  for (let i = 0; i < transportLimits.peerRequestsMax + 2; i++) replies.receive(new Uint8Array(4));
  t.strictSame(outcomes, [1, 1]);
});
