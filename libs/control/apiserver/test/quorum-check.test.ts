import { setImmediate as nextTurn } from "node:timers/promises";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { FakeClock } from "@triarch/test-support";
import { quorumCheck } from "../src/server/quorum-check.ts";

const stepMs = 50;

/** A check that is polled at every step, on a store with a heartbeat every 100 ms. */
function start({ reportsContact = true, distanceMs = 0 } = {}) {
  const clock = new FakeClock();
  const store = { reads: 0, servesReads: true, hearsLeader: true };
  let contactAtMs = 0;
  const readBarrier = async () => {
    store.reads += 1;
    if (!store.servesReads) throw new Error("timed out");
    return 1;
  };
  const contactAgeMs = reportsContact ? () => clock.monotonicMs() - contactAtMs : undefined;
  const check = quorumCheck(
    systemPlatform,
    { readBarrier },
    { timers: clock, contactAgeMs, distanceMs: () => distanceMs },
  );
  /** Runs for `ms`, and returns the time of the first failure. */
  const run = async (ms: number) => {
    let failedAfterMs = Infinity;
    for (let elapsedMs = stepMs; elapsedMs <= ms; elapsedMs += stepMs) {
      if (store.hearsLeader && clock.monotonicMs() % 100 === 0) contactAtMs = clock.monotonicMs();
      clock.advance(stepMs);
      await nextTurn();
      if (check.check() !== undefined) failedAfterMs = Math.min(failedAfterMs, elapsedMs);
    }
    return failedAfterMs;
  };
  return { store, run, isReady: () => check.check() === undefined };
}

t.test("heartbeats replace nine reads of ten", async (t) => {
  const { store, run } = start();
  t.equal(await run(20_000), Infinity);
  t.equal(store.reads, 10);
});

for (const reportsContact of [true, false]) {
  t.test(`a partition fails the check within 600 ms, ${reportsContact ? "with" : "without"} heartbeats`, async (t) => {
    for (let offsetMs = 0; offsetMs < 400; offsetMs += stepMs) {
      const { store, run, isReady } = start({ reportsContact });
      await run(1_000 + offsetMs);
      Object.assign(store, { servesReads: false, hearsLeader: false });
      const failedAfterMs = await run(2_000);
      t.ok(failedAfterMs >= 400 && failedAfterMs <= 600, `after ${failedAfterMs} ms`);
      Object.assign(store, { servesReads: true, hearsLeader: true });
      await run(200);
      t.ok(isReady());
    }
  });
}

t.test("a follower that hears its leader but cannot read fails the check, and stays unready", async (t) => {
  const { store, run, isReady } = start();
  await run(1_000);
  store.servesReads = false;
  t.ok((await run(2_400)) <= 2_400);
  const readiness = new Set<boolean>();
  for (let step = 0; step < 40; step++) {
    await run(stepMs);
    readiness.add(isReady());
  }
  t.strictSame([...readiness], [false]);
});

t.test("at a distance, a read may lose two packets, and a partition still fails the check", async (t) => {
  const { store, run } = start({ distanceMs: 150 });
  await run(100);
  store.servesReads = false;
  t.equal(await run(1_700), Infinity);
  store.servesReads = true;
  await run(1_000);
  Object.assign(store, { servesReads: false, hearsLeader: false });
  const failedAfterMs = await run(2_000);
  t.ok(failedAfterMs >= 1_100 && failedAfterMs <= 1_250, `after ${failedAfterMs} ms`);
});
