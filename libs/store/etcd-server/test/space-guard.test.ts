import t from "tap";
import { FakeClock } from "@triarch/test-support";
import { clearHoldMs, costOfTxn, SpaceGuard, type SpaceReading } from "../src/server/space-guard.ts";

const disk = { freeBytes: 1e12, diskBytes: 2e12 };
const size = (databaseBytes: number): SpaceReading => ({ databaseBytes, ...disk });

t.test("warns once, raises the alarm at the quota, and clears it after a delay below 90 %", (t) => {
  const clock = new FakeClock();
  const guard = new SpaceGuard({ quotaBytes: 1000, clock });
  t.equal(guard.measured(size(700), false).kind, "fine");
  t.equal(guard.measured(size(800), false).kind, "warn");
  t.equal(guard.measured(size(810), false).kind, "fine", "once");
  t.equal(guard.isWarning, true);
  t.equal(guard.measured(size(700), false).kind, "fine");
  t.equal(guard.isWarning, false);
  t.equal(guard.measured(size(900), false).kind, "warn", "and again after it was over");
  t.strictSame(guard.measured(size(1000), false), { kind: "raise" });
  t.equal(guard.measured(size(1000), true).kind, "fine");
  t.equal(guard.measured(size(950), true).kind, "fine", "below the quota is not yet room");
  t.equal(guard.measured(size(899), true).kind, "fine");
  clock.advance(clearHoldMs - 1);
  t.equal(guard.measured(size(899), true).kind, "fine");
  t.equal(guard.measured(size(901), true).kind, "fine", "briefly exceeding the threshold restarts the wait");
  clock.advance(clearHoldMs);
  t.equal(guard.measured(size(899), true).kind, "fine");
  clock.advance(clearHoldMs);
  t.equal(guard.measured(size(899), true).kind, "clear");
  t.end();
});

t.test("a write rejected just below the quota raises the alarm, once", (t) => {
  const guard = new SpaceGuard({ quotaBytes: 1000, clock: new FakeClock() });
  guard.measured(size(950), false);
  t.ok(guard.admits(999));
  t.equal(guard.measured(size(950), false).kind, "fine");
  t.notOk(guard.admits(1000));
  t.strictSame(guard.measured(size(950), false), { kind: "raise" });
  t.equal(guard.measured(size(950), true).kind, "fine");
  t.equal(guard.measured(size(950), false).kind, "fine", "disarmed, and nothing rejected since");
  t.end();
});

t.test("a member that rejected nothing raises the alarm once the largest request no longer fits", async (t) => {
  const guard = new SpaceGuard({ quotaBytes: 1e9, clock: new FakeClock() });
  t.equal(guard.measured(size(1e9 - 1.6e6), false).kind, "warn");
  t.equal(guard.measured(size(1e9 - 1.5e6), false).kind, "raise");
});

t.test(
  "the reserves are bounded, and start at the size that raised the alarm if that is above the quota",
  async (t) => {
    for (const raisedAtBytes of [1e9, 3e9]) {
      const guard = new SpaceGuard({ quotaBytes: 1e9, clock: new FakeClock() });
      guard.measured(size(raisedAtBytes), false);
      guard.measured(size(raisedAtBytes + 5e7), true);
      t.ok(guard.admitsToReserve(raisedAtBytes + 1e8 - 1, "cleanup"));
      t.notOk(guard.admitsToReserve(raisedAtBytes + 1e8, "cleanup"));
      t.ok(guard.admitsToReserve(raisedAtBytes + 2e8 - 1, "shared"));
      t.notOk(guard.admitsToReserve(raisedAtBytes + 2e8, "shared"));
      t.ok(guard.admitsToReserve(raisedAtBytes + 3e8 - 1, "control"));
      t.notOk(guard.admitsToReserve(raisedAtBytes + 3e8, "control"));
    }
  },
);

t.test("a transaction costs its dearer branch, nested ones included; reading and deleting is free", (t) => {
  const put = (bytes: number): object => ({ requestPut: { key: new Uint8Array(1), value: new Uint8Array(bytes) } });
  t.equal(costOfTxn({ success: [{ requestRange: {} }], failure: [{ requestDeleteRange: {} }] }), 0);
  t.equal(costOfTxn({ success: [put(10)], failure: [put(20), put(30)] }), 2 * 257 + 50);
  t.equal(costOfTxn({ success: [{ requestTxn: { failure: [put(5)] } }] }), 262);
  t.end();
});
