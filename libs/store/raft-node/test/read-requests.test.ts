import t from "tap";
import { assertDefined, seededRng } from "@triarch/base";
import { FakeClock } from "@triarch/test-support";
import { ReadRequests } from "../src/node/read-requests.ts";

const leader = 2n;

function newReads() {
  const clock = new FakeClock();
  const reads = new ReadRequests({ clock, rng: seededRng(1), memberId: 1n, timeoutMs: 1_000, retryMs: 500 });
  return { reads, clock, send: () => assertDefined(reads.next(leader), "a request is due") };
}

t.test("reads that wait together get the index of one request", async (t) => {
  const { reads, clock, send } = newReads();
  const waiting = [reads.read(), reads.read()];
  clock.advance(100);
  waiting.push(reads.read());
  reads.resolve([{ index: 7, requestContext: send() }]);
  t.same(await Promise.all(waiting), [7, 7, 7]);
  t.equal(reads.next(leader), undefined);
});

t.test("a read never gets the index of a request that was sent before it", async (t) => {
  const { reads, send } = newReads();
  const first = reads.read();
  const sent = send();
  const second = reads.read();
  reads.resolve([{ index: 7, requestContext: sent }]);
  reads.resolve([{ index: 8, requestContext: send() }]);
  t.same(await Promise.all([first, second]), [7, 8]);
});

t.test("a read that joins a requeued one ignores the response to the abandoned request", async (t) => {
  const { reads, send } = newReads();
  const first = reads.read();
  const abandoned = send();
  reads.leaderChanged();
  const second = reads.read();
  reads.resolve([{ index: 7, requestContext: abandoned }]);
  reads.resolve([{ index: 8, requestContext: send() }]);
  t.same(await Promise.all([first, second]), [8, 8]);
});

t.test("a later read keeps its own deadline", async (t) => {
  const { reads, clock, send } = newReads();
  const early = reads.read();
  clock.advance(900);
  const late = reads.read();
  clock.advance(100);
  reads.expire(0n);
  await t.rejects(early, { name: "RaftNodeError", failure: "noLeader" });
  reads.resolve([{ index: 7, requestContext: send() }]);
  t.equal(await late, 7);
});
