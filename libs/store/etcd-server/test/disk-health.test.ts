import t from "tap";
import { FakeClock } from "@triarch/test-support";
import { DiskHealth } from "../src/server/disk-health.ts";

t.test("a sync that waits for a busy thread does not make the disk slow", async (t) => {
  const isSlowWith = (idleMsPerSync: number): boolean => {
    const clock = new FakeClock();
    const disk = new DiskHealth(clock);
    for (let sync = 1; sync <= 20; sync++) {
      clock.advance(300);
      disk.recordSync(300, sync * idleMsPerSync);
    }
    return disk.isSlow;
  };
  t.strictSame([20, 280].map(isSlowWith), [false, true]);
});
