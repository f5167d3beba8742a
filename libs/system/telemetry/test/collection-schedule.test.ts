import t from "tap";
import { CollectionSchedule, followUpDelaysMs } from "../src/collection-schedule.ts";

const mib = 2 ** 20;

interface Load {
  seconds: number;
  busySeconds: number;
  liveMib: number;
  garbageMibPerSecond: number;
  allocatedMibPerSecond?: number;
}

/** Samples a thread every second. @returns the seconds at which it collects */
function collections({ allocatedMibPerSecond = 50, ...options }: Load) {
  const schedule = new CollectionSchedule();
  const collected: number[] = [];
  let bufferBytes = 0;
  for (let second = 0; second <= options.seconds; second++) {
    const isIdle = second > options.busySeconds;
    const allocatedBytes = Math.min(second, options.busySeconds) * allocatedMibPerSecond * mib;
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
  const load = { seconds: 30, busySeconds: 30, garbageMibPerSecond: 1 };
  t.same(collections({ ...load, liveMib: 10 }), [15, 20, 25, 30]);
  t.same(
    collections({ ...load, seconds: 100, busySeconds: 100, garbageMibPerSecond: 0.25, liveMib: 65 }),
    [37, 64, 91],
  );
});

t.test("a little garbage is not worth more than a small share of a core", async (t) => {
  const load = { seconds: 50, busySeconds: 50, liveMib: 65, allocatedMibPerSecond: 500 };
  t.same(collections({ ...load, garbageMibPerSecond: 1 }), [22, 35, 48]);
  t.same(collections({ ...load, garbageMibPerSecond: 2 }), [20, 30, 40, 50], "more garbage is");
});

t.test("a thread with little work collects after it has allocated twice its heap", async (t) => {
  const load = { seconds: 60, busySeconds: 60, liveMib: 40, garbageMibPerSecond: 1 };
  t.same(collections({ ...load, allocatedMibPerSecond: 5 }), [25, 41, 57]);
  t.same(collections({ ...load, allocatedMibPerSecond: 0.1 }), []);
});

t.test("a large heap is collected rarely, however fast garbage comes", async (t) => {
  t.same(collections({ seconds: 150, busySeconds: 150, liveMib: 400, garbageMibPerSecond: 500 }), [73, 137]);
});

t.test("a few collections follow the work, and then none", async (t) => {
  const collected = collections({ seconds: 3_000, busySeconds: 15, liveMib: 20, garbageMibPerSecond: 1 });
  t.same(collected, [15, ...followUpDelaysMs.map((delayMs) => 15 + delayMs / 1_000)]);
});
