import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { localPath, type PersistentVolume, type Pod } from "@triarch/apimachinery";
import { systemPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { measureClaims } from "../src/resources/claim-usage.ts";
import { EvictionManager, type Pressure } from "../src/resources/eviction-manager.ts";
import { parseThresholds, signals, type Levels } from "../src/resources/eviction-plan.ts";
import type { Sample } from "../src/resources/usage-monitor.ts";
import { NodeDirectories } from "../src/volumes/node-directories.ts";

const mebibyte = 2 ** 20;

function podOf(name: string, priority = 0): Pod {
  return {
    metadata: { name, namespace: "shop", uid: name },
    spec: { containers: [], priority, volumes: [{ name: "data", persistentVolumeClaim: { claimName: name } }] },
    status: { containerStatuses: [{ state: { running: {} } }] },
  } as unknown as Pod;
}

/** A disk of 10,000 MiB with a threshold of 500. @param claims the used and the requested MiB of each pod's claim */
function nodeWith(running: Pod[], claims: Record<string, [number, number]>, terminating: Pod[] = []) {
  const clock = new FakeClock();
  const node = { free: 400, evicted: [] as string[], message: "", measurements: 0, pressure: {} as Partial<Pressure> };
  const level = (signal: string) => ({
    capacity: 10_000 * mebibyte,
    available: (signal === "nodefs.available" ? node.free : 10_000) * mebibyte,
  });
  const levels = async () => Object.fromEntries(signals.map((signal) => [signal, level(signal)])) as Levels;
  const manager = new EvictionManager({
    monitor: {
      sample: async () => ({ levels: await levels() }) as Sample,
      levels,
      localPathLevels: levels,
      diskUsage: async () => ({ containers: new Map([["main", 4_096]]), emptyDirs: new Map() }),
      processCount: async () => 0,
    },
    manager: {
      pods: (state) =>
        (state === "running" ? running : terminating).filter(
          ({ metadata }) => !node.evicted.includes(metadata?.name ?? ""),
        ),
      evict: ({ metadata }, { message }) => {
        node.evicted.push(metadata?.name ?? "");
        node.message = message;
      },
    },
    images: { references: () => [], collect: async () => [] },
    deletedVolumes: { removeWhile: async () => [] },
    measureClaims: async () => {
      node.measurements += 1;
      return Object.entries(claims).map(([name, [used, requested]]) => ({
        claim: `shop/${name}`,
        usedBytes: used * mebibyte,
        requestedBytes: requested * mebibyte,
      }));
    },
    thresholds: parseThresholds("nodefs.available<5%"),
    transitionPeriodMs: 0,
    pressureChanged: (pressure) => (node.pressure = pressure),
    clock,
    logger: silentLogger,
  });
  const rounds = async (count: number): Promise<number> => {
    for (let i = 0; i < count; i++) {
      clock.advance(10_000);
      await manager.round();
    }
    return manager.restMs;
  };
  return { node, rounds };
}

t.test(
  "the pod whose claim exceeds its request is stopped, whatever its priority, and only writers follow",
  async (t) => {
    const claims: Record<string, [number, number]> = { db: [2_000, 5_000], hog: [7_000, 100] };
    const { node, rounds } = nodeWith([podOf("web"), podOf("db"), podOf("hog", 2_000_001_000)], claims);
    await rounds(5);
    t.strictSame(node.evicted, ["hog"]);
    t.match(node.message, "Claim shop/hog has 6.84Gi and requested 100Mi.");
    t.match(node.pressure, { disk: true, fillingClaims: [/^shop\/hog /, /^shop\/db /] });
    claims["db"] = [2_020, 5_000];
    await rounds(5);
    t.strictSame(node.evicted, ["hog", "db"]);
  },
);

t.test("a grace period does not let it write on", async (t) => {
  const { node, rounds } = nodeWith([podOf("web")], { hog: [9_000, 100] }, [podOf("hog")]);
  await rounds(3);
  t.strictSame(node.evicted, ["hog"]);
});

t.test("a claim that requests more than the disk counts as its pod's usage", async (t) => {
  const { node, rounds } = nodeWith([podOf("web"), podOf("hog")], { hog: [9_000, 50_000] });
  await rounds(1);
  t.strictSame(node.evicted, ["hog"]);
});

t.test("a disk with room limits no claim, and is measured sooner while it fills", async (t) => {
  const { node, rounds } = nodeWith([podOf("hog")], { hog: [7_000, 100] });
  node.free = 1_000;
  t.equal(await rounds(2), Infinity);
  node.free = 700;
  t.equal(Math.round(await rounds(1)), 3_333);
  t.match([node.evicted.length, node.measurements, node.pressure.fillingClaims], [0, 0, undefined]);
});

t.test("the node's own volumes are measured in bytes or inodes, without a pod", async (t) => {
  const directories = new NodeDirectories(systemPlatform, t.testdir());
  mkdirSync(join(directories.localPath, "own"), { recursive: true });
  writeFileSync(join(directories.localPath, "own/rows"), Buffer.alloc(mebibyte, "rows"), { flush: true });
  const volumeOf = (name: string, node: string): PersistentVolume => ({
    metadata: {
      name,
      annotations: {
        "pv.kubernetes.io/provisioned-by": localPath.provisioner,
        "volume.kubernetes.io/selected-node": node,
      },
    },
    spec: { capacity: { storage: "1Ki" }, claimRef: { namespace: "shop", name } },
  });
  const volumes = () => [volumeOf("own", "a1"), volumeOf("missing", "a1"), volumeOf("own", "a2")];
  const measure = (bytesPerInode?: number) =>
    measureClaims(systemPlatform, { nodeName: "a1", directories, volumes }, bytesPerInode);
  const [inBytes, ...others] = await measure();
  t.match([inBytes, others.length], [{ claim: "shop/own", requestedBytes: 1_024 }, 0]);
  t.ok((inBytes?.usedBytes ?? 0) >= mebibyte);
  t.match(await measure(100), [{ usedInodes: 2, usedBytes: 200 }]);
});
