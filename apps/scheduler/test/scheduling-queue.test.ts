import t from "tap";
import { assertDefined, seededRng } from "@triarch/base";
import { FakeClock } from "@triarch/test-support";
import { SchedulingQueue } from "../src/scheduling-queue.ts";

function queueWithPod() {
  const clock = new FakeClock();
  const queue = new SchedulingQueue(clock);
  queue.add("a", 0);
  return { clock, queue, pop: () => assertDefined(queue.pop(), "no pod is due") };
}

t.test("pods leave by priority, then by arrival, whatever was deleted", async (t) => {
  const rng = seededRng(1);
  const queue = new SchedulingQueue(new FakeClock());
  const model = new Map<string, number>();
  for (let i = 0; i < 2_000; i++) {
    const [priority, deleted] = [rng.int(20), String(rng.int(i + 1))];
    queue.add(String(i), priority);
    model.set(String(i), priority);
    queue.delete(deleted);
    model.delete(deleted);
  }
  const expected = [...model].sort((left, right) => right[1] - left[1]).map(([key]) => key);
  t.same(
    expected.map(() => queue.pop()?.key),
    expected,
  );
  t.equal(queue.pop(), undefined);
});

t.test("the backoff doubles up to its maximum", async (t) => {
  const { clock, queue, pop } = queueWithPod();
  for (const backoffMs of [1_000, 2_000, 4_000, 8_000, 10_000]) {
    queue.failed(pop());
    clock.advance(backoffMs - 1);
    t.equal(queue.pop(), undefined);
    clock.advance(1);
  }
  t.equal(pop().key, "a");
});

t.test("an unschedulable pod returns after a relevant event, a change of its own, or five minutes", async (t) => {
  const { clock, queue, pop } = queueWithPod();
  const retryOn = new Set(["storage"] as const);
  queue.failed(pop(), retryOn);
  queue.notify("podAdded");
  clock.advance(60_000);
  t.equal(queue.pop(), undefined, "another event does not count");
  queue.notify("storage");
  for (const change of [() => queue.notify("storage"), () => queue.podChanged("a")]) {
    const attempt = pop();
    change();
    queue.failed(attempt, retryOn);
    t.equal(queue.lengths.backoff, 1, "a change during the attempt counts");
    clock.advance(10_000);
  }
  queue.failed(pop(), retryOn);
  clock.advance(300_000);
  t.equal(pop().key, "a");
});

t.test("a late failure does not affect a new pod of the same name", async (t) => {
  const { queue, pop } = queueWithPod();
  const old = pop();
  queue.delete("a");
  queue.add("a", 0);
  queue.failed(old);
  t.same(queue.lengths, { active: 1, backoff: 0, unschedulable: 0, inFlight: 0 });
});
