import t from "tap";
import { seededRng } from "@triarch/base";
import { FakeClock } from "@triarch/test-support";
import { defaultTiming } from "../src/limits.ts";
import { LeaderSilence } from "../src/node/leader-silence.ts";
import { Ticker } from "../src/node/ticker.ts";

const { tickMs } = defaultTiming;

/** A follower that logs how many ticks precede each input, and when it suspects its leader. */
function follower(kind: "periodic" | "sleeping") {
  const clock = new FakeClock();
  const silence = new LeaderSilence(defaultTiming, clock);
  silence.follow(1n, 1);
  const log: string[] = [];
  const counts = { ticks: 0, wakeUps: 0 };
  const onTick = (isQuiet = false): void => {
    counts.ticks += 1;
    if (!isQuiet) counts.wakeUps += 1;
    if (silence.tick()) log.push(`suspicion at ${clock.monotonicMs()}`);
  };
  const ticker = new Ticker({ clock, timers: clock, tickMs, quietTicks: () => silence.quietTicks, onTick });
  if (kind === "sleeping") ticker.start();
  else clock.every(tickMs, onTick);
  const input = (type: "MsgHeartbeat" | "MsgVote"): void => {
    ticker.beforeInput();
    log.push(`${type} after ${counts.ticks} ticks`);
    silence.received({ type, term: 1 });
    ticker.afterInput();
  };
  const followFor = (heartbeats: number): void => {
    for (let i = 0; i < heartbeats; i++) {
      clock.advance(100);
      input("MsgHeartbeat");
    }
  };
  return { clock, ticker, log, counts, input, followFor };
}

t.test("inputs and suspicions come as they do with a periodic timer", async (t) => {
  for (let seed = 1; seed <= 30; seed++) {
    const [sleeping, periodic] = (["sleeping", "periodic"] as const).map((kind) => {
      const { clock, input, log, followFor } = follower(kind);
      const rng = seededRng(seed);
      followFor(25);
      for (let i = 0; i < 200; i++) {
        clock.advance(rng.int(rng.int(20) === 0 ? 900 : 120));
        input(rng.int(8) === 0 ? "MsgVote" : "MsgHeartbeat");
      }
      return log.join("\n");
    });
    t.equal(sleeping, periodic, `seed ${seed}`);
  }
});

t.test("the follower of a punctual leader wakes for no tick", async (t) => {
  const { clock, counts, followFor, log } = follower("sleeping");
  followFor(100);
  t.same(counts, { ticks: 200, wakeUps: 1 });
  clock.advance(300);
  t.equal(log.at(-1), "suspicion at 10300");
});

t.test("a pause counts as one late heartbeat at most, whether the timer or an input ends it", async (t) => {
  for (const hasInput of [false, true]) {
    const { clock, counts, followFor, input, log } = follower("sleeping");
    followFor(50);
    clock.stall(5_000);
    if (hasInput) input("MsgHeartbeat");
    clock.advance(tickMs - 1);
    input("MsgHeartbeat");
    t.equal(counts.ticks, 103);
    t.notMatch(log.join(), /suspicion/);
  }
});

t.test("an input does not restart a stopped ticker", async (t) => {
  const { clock, ticker, counts, followFor } = follower("sleeping");
  followFor(2);
  ticker.stop();
  followFor(2);
  t.same([counts.ticks, clock.pendingTimers], [4, 0]);
});
