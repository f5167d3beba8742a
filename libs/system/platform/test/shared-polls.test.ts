import t from "tap";
import { SharedPolls } from "../src/shared-polls.ts";

t.test("polls meet at the multiples of their intervals, on one timer", async (t) => {
  let nowMs = 130;
  const timers = new Set<{ readonly atMs: number; readonly run: () => void }>();
  const polls = new SharedPolls({ monotonicMs: () => nowMs }, (delayMs, run) => {
    const timer = { atMs: nowMs + delayMs, run };
    timers.add(timer);
    return { cancel: () => void timers.delete(timer) };
  });
  const calls: string[] = [];
  const fire = (lateMs = 0): string => {
    t.equal(timers.size, 1);
    for (const { atMs, run } of [...timers]) {
      nowMs = atMs + lateMs;
      run();
    }
    return `${nowMs} ${calls.splice(0).join()}`;
  };
  const often = polls.add(500, () => calls.push("often"));
  nowMs = 340;
  const rare = polls.add(1_000, () => calls.push("rare"));
  t.same([fire(), fire(), fire(), fire()], ["630 often", "1000 often", "1340 rare", "1500 often"]);
  t.same([fire(-1), fire()], ["1999 often,rare", "2500 often"], "an early timer repeats no call");
  t.same([fire(5_100), fire()], ["8100 often,rare", "8500 often"], "nor does a pause");
  often.cancel();
  rare.cancel();
  t.same([fire(), timers.size], ["9000 ", 0]);
});
