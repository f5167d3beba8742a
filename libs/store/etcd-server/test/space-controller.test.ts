import { silentLogger } from "@triarch/telemetry";
import t from "tap";
import { FakeClock } from "@triarch/test-support";
import { Alarms } from "../src/server/alarms.ts";
import { SpaceGuard } from "../src/server/space-guard.ts";
import { SpaceController } from "../src/server/space-controller.ts";

t.test("on a full disk, the files are rewritten after each new delete, even if the log does not advance", async (t) => {
  const memberId = 1n;
  const alarms = new Alarms();
  const written = { durableDeletes: 0 };
  let rewrites = 0;
  let underWay = false;
  const controller = new SpaceController({
    memberId,
    state: { alarms },
    logger: silentLogger,
    flusher: written,
    guard: new SpaceGuard({ quotaBytes: 1000, clock: new FakeClock() }),
    diskMonitor: { rejectsWrites: true, check: () => Promise.resolve() },
    maintenance: {
      liveBytes: () => 2000,
      measureSpace: () => Promise.resolve({ databaseBytes: 2000, freeBytes: 1e12, diskBytes: 2e12 }),
      compactFiles: () => {
        if (!underWay) rewrites += 1;
        return !underWay;
      },
    },
  });
  const poll = async (): Promise<number> => {
    controller.poll((what) => t.fail(`nothing is to be proposed: ${what}`));
    await new Promise((resolve) => setImmediate(resolve));
    return rewrites;
  };

  t.equal(await poll(), 1, "what was deleted before the start may make room");
  t.equal(await poll(), 1, "nothing deleted since: it would bring nothing");
  written.durableDeletes = 5;
  underWay = true;
  t.equal(await poll(), 1);
  underWay = false;
  t.equal(await poll(), 2, "a rewrite in progress did not see all deletes");
  t.equal(await poll(), 2);
});

t.test("a full disk admits only the writes that have a reserve, and bounds each", async (t) => {
  const mebibyte = 2 ** 20;
  let liveBytes = 100 * mebibyte;
  const controller = new SpaceController({
    memberId: 1n,
    state: { alarms: new Alarms() },
    logger: silentLogger,
    flusher: { durableDeletes: 0 },
    guard: new SpaceGuard({ quotaBytes: 2_000 * mebibyte, clock: new FakeClock() }),
    diskMonitor: { rejectsWrites: true, check: () => Promise.resolve() },
    maintenance: {
      liveBytes: () => liveBytes,
      measureSpace: () => Promise.reject(new Error("not used")),
      compactFiles: () => false,
    },
  });
  const admitted = () =>
    ([undefined, "cleanup", "shared", "control"] as const).filter((reserve) => {
      try {
        controller.admit(1_000, reserve);
        return true;
      } catch {
        return false;
      }
    });
  for (const expected of [["cleanup", "shared", "control"], ["shared", "control"], ["control"], []]) {
    t.strictSame(admitted(), expected);
    liveBytes += 8 * mebibyte;
  }
});
