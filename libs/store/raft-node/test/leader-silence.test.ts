import t from "tap";
import { FakeClock } from "@triarch/test-support";
import { defaultTiming } from "../src/limits.ts";
import { LeaderSilence } from "../src/node/leader-silence.ts";

function follower(distanceMs = 0) {
  const clock = new FakeClock();
  const silence = new LeaderSilence(defaultTiming, clock);
  silence.follow(1n, 1);
  const pause = (ms: number) => clock.advance(ms);
  const tick = () => (pause(50), silence.tick(distanceMs));
  const hear = (term = 1) => silence.received({ type: "MsgHeartbeat", term });
  return {
    silence,
    pause,
    tick,
    hear,
    punctualFor(ms: number, term = 1) {
      for (let passed = 0; passed < ms; passed += 100) {
        if (tick() || tick()) throw new Error("a punctual leader was suspected");
        hear(term);
      }
    },
    /** Undefined if the ordinary timeout comes first. */
    suspectsAfterMs() {
      for (let ms = 50; ms < 500; ms += 50) if (tick()) return ms;
      return undefined;
    },
  };
}

t.test("a punctual leader is suspected after three heartbeats, a new one is not", async (t) => {
  t.equal(follower().suspectsAfterMs(), undefined);
  const settled = follower();
  settled.punctualFor(2_000);
  t.equal(settled.suspectsAfterMs(), 300);
});

t.test("a delay makes it patient, and is forgotten in time", async (t) => {
  const after = (delayMs: number, calmMs: number) => {
    const member = follower();
    member.punctualFor(2_000);
    member.pause(100 + delayMs);
    member.hear();
    member.punctualFor(calmMs);
    return member.suspectsAfterMs();
  };
  t.strictSame([after(10, 0), after(40, 0), after(70, 0)], [300, 400, undefined]);
  t.strictSame([after(150, 30_000), after(150, 60_000), after(150, 120_000)], [undefined, 400, 300]);
  t.equal(after(3_600_000, 180_000), 300, "an outage counts no more than the election timeout");
});

t.test("a pause of this member is one tick", async (t) => {
  const member = follower();
  member.punctualFor(2_000);
  member.pause(5_000);
  t.notOk(member.tick());
});

t.test("a wrong suspicion is not repeated, and a right one teaches nothing", async (t) => {
  const wrong = follower();
  wrong.punctualFor(2_000);
  wrong.suspectsAfterMs();
  wrong.silence.follow(0n, 1);
  t.notOk(wrong.tick(), "there is no leader to suspect");
  wrong.hear();
  wrong.silence.follow(1n, 1);
  t.equal(wrong.suspectsAfterMs(), undefined);

  const right = follower();
  right.punctualFor(2_000);
  right.suspectsAfterMs();
  right.silence.follow(2n, 2);
  right.punctualFor(2_000, 2);
  t.equal(right.suspectsAfterMs(), 300);
});

t.test("the time between two terms of one leader is no delay", async (t) => {
  const member = follower();
  member.silence.follow(0n, 2);
  member.pause(60_000);
  member.hear(1);
  member.hear(3);
  member.silence.follow(1n, 3);
  member.punctualFor(2_000, 3);
  t.equal(member.suspectsAfterMs(), 300);
});

t.test("a distant leader has a round trip more", async (t) => {
  const distant = follower(150);
  distant.punctualFor(2_000);
  t.equal(distant.suspectsAfterMs(), 450);
});
