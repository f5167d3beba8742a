import t from "tap";
import { CollectionSchedule, followUpDelaysMs } from "../src/collection-schedule.ts";

const mib = 2 ** 20;

/** Samples a thread every second, which allocates 50 MiB in each busy one. @returns the seconds at which it collects */
function collections(options: { seconds: number; busySeconds: number; liveMib: number; garbageMibPerSecond: number }) {
  const schedule = new CollectionSchedule();
  const collected: number[] = [];
  let bufferBytes = 0;
  for (let second = 0; second <= options.seconds; second++) {
    const isIdle = second > options.busySeconds;
    const allocatedBytes = Math.min(second, options.busySeconds) * 50 * mib;
    const sample = { atMs: second * 1_000, heapBytes: options.liveMib * mib, allocatedBytes, isIdle };
    if (schedule.isDue({ ...sample, bufferBytes })) {
      collected.push(second);
      bufferBytes = 0;
      schedule.isDue({ ...sample, bufferBytes });
    }
    if (!isIdle && second >= 10) bufferBytes += options.garbageMibPerSecond * mib;
  }
  return collected;
}

t.test("a thread without garbage never collects", async (t) => {
  t.same(collections({ seconds: 1_000, busySeconds: 500, liveMib: 20, garbageMibPerSecond: 0 }), []);
});

t.test("garbage is bounded by the live size, and by a minimum", async (t) => {
  const load = { seconds: 60, busySeconds: 60, garbageMibPerSecond: 1 };
  t.same(collections({ ...load, liveMib: 10 }), [25, 40, 55]);
  t.same(collections({ ...load, liveMib: 65 }), [30, 50]);
});

t.test("a large heap is collected rarely, however fast garbage comes", async (t) => {
  t.same(collections({ seconds: 150, busySeconds: 150, liveMib: 400, garbageMibPerSecond: 500 }), [73, 137]);
});

t.test("a few collections follow the work, and then none", async (t) => {
  const collected = collections({ seconds: 3_000, busySeconds: 25, liveMib: 20, garbageMibPerSecond: 1 });
  t.same(collected, [25, ...followUpDelaysMs.map((delayMs) => 25 + delayMs / 1_000)]);
});
