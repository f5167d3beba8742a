// Soft eviction and image collection over time.
import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import { silentLogger } from "@triarch/telemetry";
import { EvictionManager } from "../src/resources/eviction-manager.ts";
import { parseThresholds, signals, type Levels } from "../src/resources/eviction-plan.ts";
import type { HousekeepingFlags } from "../src/resources/housekeeping-flags.ts";

const pod: Pod = { metadata: { uid: "p" }, spec: { containers: [{ name: "c", image: "used" }] } };
const stopping: Pod = {
  ...pod,
  status: { conditions: [{ type: "DisruptionTarget", status: "True", reason: "TerminationByKubelet" }] },
};

/** Each image takes a tenth of the disk. */
function nodeWith(housekeeping: HousekeepingFlags) {
  const node = {
    nowMs: 0,
    memory: 100,
    images: new Set(["used", "a", "b", "c"]),
    graces: [] as unknown[],
    hasPressure: false,
    isStopping: false,
  };
  const levels = async () => {
    const available = (signal: string) => (signal === "memory.available" ? node.memory : 100 - 10 * node.images.size);
    return Object.fromEntries(
      signals.map((signal) => [signal, { capacity: 100, available: available(signal) }]),
    ) as Levels;
  };
  const usage = { startedAtMs: 0, cpuNanos: 0, nanoCores: 0, workingSetBytes: 0 };
  const manager = new EvictionManager({
    monitor: {
      sample: async () => ({ atMs: 0, node: usage, levels: await levels(), containers: [] }),
      levels,
      localPathLevels: levels,
      diskUsage: () => Promise.reject(new Error("not used")),
      processCount: async () => 0,
    },
    manager: {
      pods: () => [node.isStopping ? stopping : pod],
      evict: (_pod, _failure, graceSeconds = 0) => void node.graces.push(graceSeconds),
    },
    images: {
      references: () => [...node.images],
      collect: async (kept, isNeeded) => {
        for (const image of node.images) if (!kept.has(image) && (await isNeeded())) node.images.delete(image);
        return [];
      },
    },
    deletedVolumes: { removeWhile: async () => [] },
    thresholds: parseThresholds("memory.available<5"),
    housekeeping,
    transitionPeriodMs: 0,
    pressureChanged: ({ memory }) => (node.hasPressure = memory),
    clock: { monotonicMs: () => node.nowMs } as Clock,
    logger: silentLogger,
  });
  return async (nowMs: number, change: Partial<typeof node> = {}) => {
    Object.assign(node, { nowMs, ...change });
    await manager.round();
    return node;
  };
}

t.test("a soft level evicts after an unbroken grace period, and a hard one ends the pod's time to stop", async (t) => {
  const roundAt = nodeWith({
    evictionSoft: parseThresholds("memory.available<20"),
    evictionSoftGracePeriod: new Map([["memory.available", 60]]),
    evictionMaxPodGracePeriod: 12,
  });
  t.ok((await roundAt(0, { memory: 10 })).hasPressure);
  await roundAt(30, { memory: 20 });
  await roundAt(40, { memory: 10 });
  t.same((await roundAt(99)).graces, []);
  t.same((await roundAt(100)).graces, [12]);
  t.same((await roundAt(101, { isStopping: true })).graces, [12]);
  t.same((await roundAt(102, { memory: 1 })).graces, [12, 0]);
});

t.test("a crossed level lasts until the minimum reclaim is free", async (t) => {
  const roundAt = nodeWith({ evictionMinimumReclaim: parseThresholds("memory.available<10") });
  const counts: number[] = [];
  for (const memory of [14, 4, 14, 15, 14]) counts.push((await roundAt(0, { memory })).graces.length);
  t.same(counts, [0, 1, 2, 2, 2]);
});

t.test("images are removed from the high level to the low one, within their ages", async (t) => {
  t.equal((await nodeWith({})(0)).images.size, 4);
  t.equal((await nodeWith({ imageGcHighThreshold: 40, imageGcLowThreshold: 20 })(0)).images.size, 4);
  const full = nodeWith({ imageGcHighThreshold: 35, imageGcLowThreshold: 20, minimumImageTtlDuration: 50 });
  t.equal((await full(0)).images.size, 4);
  t.same([...(await full(50)).images], ["used", "c"]);
  const aging = nodeWith({ imageMaximumGcAge: 100 });
  (await aging(0)).images.add("new");
  t.same([...(await aging(100)).images], ["used", "new"]);
});
