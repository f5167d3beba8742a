import t from "tap";
import { seededRng } from "@triarch/base";
import { EventQueue } from "../../src/index.ts";

t.test("events run in the order of a stable sort by time, without the cancelled ones", async (t) => {
  const rng = seededRng(1);
  const queue = new EventQueue();
  const expected: { index: number; atMs: number }[] = [];
  const ran: typeof expected = [];
  for (let index = 0; index < 500; index++) {
    const atMs = rng.int(50);
    const event = queue.add(atMs, () => ran.push({ index, atMs: queue.nowMs }));
    if (rng.int(4) === 0) event.cancel();
    else expected.push({ index, atMs });
  }
  t.equal(queue.size, expected.length);
  while (queue.runNext());
  expected.sort((left, right) => left.atMs - right.atMs);
  t.same(ran, expected);
  t.equal(queue.size, 0);
});

t.test("an event that another adds for the same time runs after those that were there", async (t) => {
  const queue = new EventQueue();
  const ran: string[] = [];
  queue.add(5, () => queue.add(0, () => ran.push("added")));
  queue.add(5, () => ran.push("there"));
  while (queue.runNext());
  t.same(ran, ["there", "added"]);
});

t.test("a limit includes its own time, and holds back later events and the clock", async (t) => {
  const queue = new EventQueue();
  queue.add(1, () => t.fail("cancelled")).cancel();
  queue.add(10, () => undefined);
  t.same([queue.runNext(9), queue.nowMs], [false, 0]);
  t.same([queue.runNext(10), queue.nowMs], [true, 10]);
});
