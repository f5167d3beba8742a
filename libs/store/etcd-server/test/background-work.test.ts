import t from "tap";
import { FakeClock } from "@triarch/test-support";
import { BackgroundWork } from "../src/server/background-work.ts";

t.test("a slice is followed by a rest as long, and the rests of several pieces of work add up", async (t) => {
  const clock = new FakeClock();
  const work = new BackgroundWork({ clock, timers: clock });
  const over: string[] = [];
  const one = work.begin();
  const other = work.begin();
  clock.stall(4);
  void one().then(() => over.push("one"));
  void other().then(() => over.push("other"));
  await clock.pass(3);
  t.same(over, []);
  await clock.pass(1);
  t.same(over, ["one"]);
  await clock.pass(4);
  t.same(over, ["one", "other"]);

  clock.stall(60_000); // it waited for its client
  void one().then(() => over.push("one again"));
  await clock.pass(49);
  t.equal(over.length, 2);
  await clock.pass(1);
  t.same(over.at(-1), "one again");
});

t.test("a task that a client waits for rests only while writes arrive", async (t) => {
  const clock = new FakeClock();
  let writes = 0;
  const pause = new BackgroundWork({ clock, timers: clock }).begin(() => writes);
  clock.stall(4);
  await t.resolves(pause(), "no time passes");
  clock.stall(4);
  writes += 1;
  let isOver = false;
  void pause().then(() => (isOver = true));
  await clock.pass(3);
  t.notOk(isOver);
  await clock.pass(1);
  t.ok(isOver);
});
