import t from "tap";
import { FakeClock } from "../../src/index.ts";

t.test("advance runs each timer at its own time, until it is cancelled", async (t) => {
  const clock = new FakeClock(5_000);
  const ran: string[] = [];
  const interval = clock.every(10, () => ran.push(`every ${clock.monotonicMs()}`));
  clock.after(15, () => ran.push(`after ${clock.nowMs()}`));
  clock.advance(25);
  t.same(ran, ["every 10", "after 5015", "every 20"]);
  t.same([clock.monotonicMs(), clock.pendingTimers], [25, 1]);
  interval.cancel();
  t.same([clock.runNext(), clock.pendingTimers], [false, 0]);
});

t.test("pass lets the code continue between its timers, and after the last", async (t) => {
  const clock = new FakeClock();
  const wokeAtMs: number[] = [];
  const sleepThrice = async (): Promise<void> => {
    for (let round = 0; round < 3; round++) {
      await clock.sleep(10);
      wokeAtMs.push(clock.monotonicMs());
    }
  };
  void sleepThrice();
  await clock.pass(20);
  t.same(wokeAtMs, [10, 20]);
  const settledAtMs: number[] = [];
  await clock.pass(15, async () => void settledAtMs.push(clock.monotonicMs()));
  t.same([settledAtMs, clock.monotonicMs()], [[20, 30], 35]);
});

t.test("after a stall an interval runs once, and late", async (t) => {
  const clock = new FakeClock();
  const ranAtMs: number[] = [];
  clock.every(10, () => ranAtMs.push(clock.monotonicMs()));
  clock.stall(95);
  t.same(ranAtMs, []);
  clock.advance(10);
  t.same(ranAtMs, [95, 105]);
});

t.test("a step of the wall clock moves no timer", async (t) => {
  const clock = new FakeClock(5_000);
  clock.after(10, () => undefined);
  clock.stepWallClock(-1_000);
  t.same([clock.nowMs(), clock.monotonicMs()], [4_000, 0]);
  t.same([clock.runNext(), clock.nowMs()], [true, 4_010]);
});

t.test("refresh starts a delay again, except after a cancellation", async (t) => {
  const clock = new FakeClock();
  const ranAtMs: number[] = [];
  const timer = clock.after(10, () => ranAtMs.push(clock.monotonicMs())).unref();
  clock.advance(9);
  timer.refresh();
  clock.advance(20);
  timer[Symbol.dispose]();
  timer.refresh();
  clock.advance(20);
  t.same(ranAtMs, [19]);
});

t.test("a delay outside Node's range becomes 1 ms", async (t) => {
  const clock = new FakeClock();
  const ranAtMs: number[] = [];
  for (const delayMs of [-1, 0, Number.NaN, 2 ** 31]) clock.after(delayMs, () => ranAtMs.push(clock.monotonicMs()));
  clock.advance(5);
  t.same(ranAtMs, [1, 1, 1, 1]);
});

t.test("a timeout aborts a sleep with Node's errors", async (t) => {
  const clock = new FakeClock();
  const signal = clock.timeout(10);
  const sleeping = clock.sleep(20, { signal });
  clock.advance(10);
  await t.rejects(sleeping, { name: "AbortError", code: "ABORT_ERR", cause: { name: "TimeoutError" } });
  await t.rejects(clock.sleep(20, { signal }), { name: "AbortError" });
  t.equal(clock.pendingTimers, 0);
});
