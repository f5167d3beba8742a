import t from "tap";
import { seededRng, type Rng } from "@triarch/base";
import { addExtent, differingRanges } from "../src/points/extent-plan.ts";
import { expiredPoints } from "../src/points/retention.ts";
import { planCopy, planMerge } from "../src/points/tree-plan.ts";
import { balloonBytes, complementOf, planSpace, shortageOf, spareBytesOf } from "../src/pool/space-plan.ts";

const gibi = 2 ** 30;
const hourMs = 3_600_000;

t.test(
  "a pool never takes the reserve, settles, and has the promised space whenever the disk has twice that",
  async (t) => {
    const rng = seededRng(1);
    const faults = [];
    for (let round = 0; round < 5_000; round++) {
      const some = (max: number) => Math.floor(rng.next() ** 2 * max);
      const demand = { promisedBytes: some(40 * gibi), usedBytes: some(40 * gibi), isOpenEnded: rng.int(2) === 0 };
      const before = {
        diskBytes: 200 * gibi,
        diskFreeBytes: some(120 * gibi),
        reserveBytes: 10 * gibi,
        poolFreeBytes: some(60 * gibi),
        unbackedBytes: 0,
        balloonCount: rng.int(50),
      };
      const { inflateCount, deflateCount, extendBytes } = planSpace(before, demand);
      const takenBytes = (deflateCount - inflateCount) * balloonBytes + extendBytes;
      const after = {
        ...before,
        diskFreeBytes: before.diskFreeBytes - takenBytes,
        poolFreeBytes: before.poolFreeBytes + takenBytes,
        balloonCount: before.balloonCount + inflateCount - deflateCount,
      };
      const next = planSpace(after, demand);
      if (takenBytes > 0 && after.diskFreeBytes < after.reserveBytes) faults.push(["reserve", before]);
      if (after.poolFreeBytes < 0 || after.balloonCount < 0) faults.push(["negative", before]);
      if (next.inflateCount + next.deflateCount + next.extendBytes > 0) faults.push(["unsettled", before, demand]);
      if (spareBytesOf(before) > 3 * (demand.promisedBytes + gibi) && after.poolFreeBytes < demand.promisedBytes)
        faults.push(["promise", before, demand]);
    }
    t.same(faults.slice(0, 2), []);
  },
);

t.test("a disk that others fill gets the pool's free space back, and points give way first", async (t) => {
  const space = {
    diskBytes: 100 * gibi,
    diskFreeBytes: gibi,
    reserveBytes: 5 * gibi,
    poolFreeBytes: 8 * gibi,
    unbackedBytes: 0,
    balloonCount: 0,
  };
  t.equal(planSpace(space, undefined).inflateCount * balloonBytes, 6 * gibi);
  const levels = [30, 8, 4.2].map((free) => shortageOf({ ...space, poolFreeBytes: free * gibi }));
  t.same(levels, ["none", "low", "critical"]);
  const extent = (offsetBytes: number, sizeBytes: number) => ({ offsetBytes, sizeBytes });
  t.same(complementOf([extent(60, 10), extent(0, 10), extent(10, 5)], 100), [extent(15, 45), extent(70, 30)]);
});

/** A file as the place of each sector, and as xfs_io prints it. */
function mapOf(places: readonly (number | undefined)[], rng: Rng): number[] {
  const map: number[] = [];
  for (let start = 0, end = 1; start < places.length; start = end++) {
    const first = places[start];
    while (first !== undefined && places[end] === first + end - start && rng.int(9) > 0) end += 1;
    addExtent(
      map,
      `\t0: [${start}..${end - 1}]: ${first === undefined ? "hole" : `${first}..${first + end - start - 1}`}`,
    );
  }
  return map;
}

t.test("cloning the differing ranges makes a clone equal to its source", async (t) => {
  const rng = seededRng(2);
  for (let round = 0; round < 500; round++) {
    const clone = Array.from({ length: rng.int(200) }, (_, sector) => (rng.int(20) === 0 ? undefined : 1_000 + sector));
    const source = Array.from(
      { length: rng.int(200) },
      (_, sector) => [undefined, 5_000 + sector][rng.int(12)] ?? (rng.int(15) === 0 ? undefined : clone[sector]),
    );
    const patched = Array.from(source, (_, sector) => clone[sector]);
    for (const { start, end } of differingRanges(mapOf(source, rng), mapOf(clone, rng), source.length))
      for (let sector = start; sector < end; sector++) patched[sector] = source[sector];
    if (JSON.stringify(patched) !== JSON.stringify(source)) return void t.same(patched, source, `round ${round}`);
  }
  t.same(differingRanges([0, 8, 100, 8, 16, 108], [0, 16, 100], 16), [], "equal files need none");
});

t.test("a pass removes nothing through a link, and doubts what changed while it was copied", async (t) => {
  const listing = (entries: Record<string, string>) => new Map(Object.entries(entries));
  const held = listing({ "": "d 0 1 1 1 1", now: "l 2 1 2 1 1", v1: "d 0 1 3 1 1", "v1/a": "f 5 1 4 1 1" });
  const live = listing({ ...Object.fromEntries(held), "": "d 0 2 1 2 1", now: "d 0 2 5 2 1", "now/a": "f 6 2 6 2 1" });
  const plan = planCopy(held, live)!;
  t.same([plan.groups, plan.folders.toSorted()], [[["now/a"]], ["", "now"]]);
  const exact = planMerge(held, live, plan, listing({ "": "d 0 2 9 9 1", now: "d 0 2 9 9 1", "now/a": "f 6 2 9 9 1" }));
  t.same([exact.removals, exact.isExact, planCopy(exact.listing, live)], [["now"], true, undefined]);
  const raced = planMerge(held, live, plan, listing({ "": "d 0 2 9 9 1", now: "d 0 2 9 9 1", "now/a": "f 7 3 9 9 1" }));
  t.same([raced.isExact, planCopy(raced.listing, live)?.groups], [false, [["now/a"]]]);
});

t.test("a node keeps a day of points, the one from before that, and fewer when its disk is short", async (t) => {
  const nowMs = 100 * hourMs;
  const every = (stepMs: number, count: number) =>
    Array.from({ length: count }, (_, index) => nowMs - 1 - index * stepMs);
  const keptOf = (times: number[], shortage: "none" | "low" | "critical") =>
    times.length - expiredPoints(times, nowMs, shortage).length;
  t.same([keptOf(every(hourMs, 40), "none"), keptOf(every(300_000, 600), "none")], [25, 36]);
  t.same(
    expiredPoints([5 * hourMs, 4 * hourMs], nowMs, "none"),
    [4 * hourMs],
    "an unchanged volume keeps its only point",
  );
  t.same([keptOf(every(hourMs, 9), "low"), keptOf(every(hourMs, 9), "critical")], [1, 0]);
});
