import t from "tap";
import { ReadRequests } from "../src/node/read-requests.ts";

const leader = 2n;

function newReads() {
  const time = { nowMs: 0 };
  const clock = { monotonicMs: () => time.nowMs, wallMs: () => time.nowMs };
  const reads = new ReadRequests({ clock, rng: { int: () => 1 }, memberId: 1n, timeoutMs: 1_000, retryMs: 500 });
  return { reads, time };
}

t.test("reads that wait together get the index of one request", async (t) => {
  const { reads, time } = newReads();
  const waiting = [reads.read(), reads.read()];
  time.nowMs += 100;
  waiting.push(reads.read());
  reads.resolve([{ index: 7, requestContext: reads.next(leader) }]);
  t.same(await Promise.all(waiting), [7, 7, 7]);
  t.equal(reads.next(leader), undefined);
});

t.test("a read never gets the index of a request that was sent before it", async (t) => {
  const { reads } = newReads();
  const first = reads.read();
  const sent = reads.next(leader);
  const second = reads.read();
  reads.resolve([{ index: 7, requestContext: sent }]);
  reads.resolve([{ index: 8, requestContext: reads.next(leader) }]);
  t.same(await Promise.all([first, second]), [7, 8]);
});

t.test("a read that joins a requeued one ignores the response to the abandoned request", async (t) => {
  const { reads } = newReads();
  const first = reads.read();
  const abandoned = reads.next(leader);
  reads.leaderChanged();
  const second = reads.read();
  reads.resolve([{ index: 7, requestContext: abandoned }]);
  reads.resolve([{ index: 8, requestContext: reads.next(leader) }]);
  t.same(await Promise.all([first, second]), [8, 8]);
});

t.test("a later read keeps its own deadline", async (t) => {
  const { reads, time } = newReads();
  const early = reads.read();
  time.nowMs = 900;
  const late = reads.read();
  time.nowMs = 1_000;
  reads.expire(0n);
  await t.rejects(early, { failure: "noLeader" });
  reads.resolve([{ index: 7, requestContext: reads.next(leader) }]);
  t.equal(await late, 7);
});
