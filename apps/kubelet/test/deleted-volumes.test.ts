import { existsSync, readdirSync, readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { systemPlatform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { EvictionManager } from "../src/resources/eviction-manager.ts";
import { parseThresholds, signals, type Levels } from "../src/resources/eviction-plan.ts";
import type { Sample } from "../src/resources/usage-monitor.ts";
import { DeletedVolumes } from "../src/volumes/deleted-volumes.ts";
import { runLocalPathReclaimer, type ReclaimerOptions } from "../src/volumes/local-path-reclaimer.ts";

const hourMs = 3_600_000;
const logger = createLogger({ component: "test", levels: "error" }, { platform: systemPlatform });
const volume = (name: string, namespace = "shop") => ({ metadata: { name }, spec: { claimRef: { namespace, name } } });

/** The volumes c, b and a, deleted at the hours 2, 3 and 4. */
async function threeDeleted(t: Test) {
  const root = t.testdir({ a: { file: "a" }, b: { file: "b" }, c: { file: "c" } });
  const deletedVolumes = new DeletedVolumes(systemPlatform, root);
  for (const [i, name] of ["c", "b", "a"].entries()) await deletedVolumes.keep(volume(name), (i + 2) * hourMs);
  const kept = () =>
    readdirSync(join(root, ".deleted"))
      .map((entry) => entry.at(-1))
      .sort();
  return { root, deletedVolumes, kept };
}

t.test("a directory returns only to its own volume and claim, and never after its removal has begun", async (t) => {
  const { root, deletedVolumes } = await threeDeleted(t);
  t.notOk(await deletedVolumes.restore(volume("a", "bank")));
  t.notOk(await deletedVolumes.restore({ ...volume("a"), metadata: { name: "new" } }));
  t.same(await Promise.all([1, 2].map(() => deletedVolumes.restore(volume("a")))), [true, true]);
  t.equal(readFileSync(join(root, "a/file"), "utf8"), "a");
  const folder = join(root, ".deleted");
  for (const entry of readdirSync(folder)) renameSync(join(folder, entry), join(folder, `0_removing-${entry}`));
  t.notOk(await deletedVolumes.restore(volume("b")));
  await deletedVolumes.removeWhile((deletedAtMs) => deletedAtMs < hourMs);
  t.same(readdirSync(folder), []);
});

t.test("a disk that has no room for a folder keeps a deleted volume, if it was prepared", async (t) => {
  const root = t.testdir({ a: { file: "a" }, b: { file: "b" } });
  const mkdir = async (path: string) => {
    if (!existsSync(path)) throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
  };
  const fullPlatform = { ...systemPlatform, files: { ...systemPlatform.files, mkdir } };
  const onFullDisk = new DeletedVolumes(fullPlatform as typeof systemPlatform, root);
  await onFullDisk.prepare();
  t.equal(await onFullDisk.keep(volume("a"), hourMs), "removed");
  t.same(readdirSync(root), ["b"]);
  await new DeletedVolumes(systemPlatform, root).prepare();
  t.equal(await onFullDisk.keep(volume("b"), hourMs), "kept");
  t.ok(await onFullDisk.restore(volume("b")));
  t.equal(readFileSync(join(root, "b/file"), "utf8"), "b");
});

t.test("directories expire after 24 hours, or as configured", async (t) => {
  const { deletedVolumes, kept } = await threeDeleted(t);
  const keptAt = async (nowMs: number, retentionMs?: number) => {
    const stop = new AbortController();
    const volumes = { onChange: () => undefined, lister: { list: () => [] } };
    const nodes = {
      onChange: (handle: (event: object) => void) => handle({ type: "added" }),
      lister: { get: () => stop.abort() },
    };
    const options = {
      volumes,
      nodes,
      nodeName: "n1",
      logger,
      clock: { nowMs: () => nowMs },
      deletedVolumes,
      settings: { "deleted-volume-retention": retentionMs === undefined ? undefined : `${retentionMs}ms` },
      localVolumes: { follow: () => undefined },
      client: { patch: async () => undefined },
    };
    await runLocalPathReclaimer(systemPlatform, options as unknown as ReclaimerOptions, stop.signal);
    return kept();
  };
  t.same(await keptAt(26 * hourMs - 1), ["a", "b", "c"]);
  t.same(await keptAt(26 * hourMs), ["a", "b"]);
  t.same(await keptAt(26 * hourMs, 0), []);
});

t.test("disk pressure frees the oldest directories, and evicts no pod if that is enough", async (t) => {
  const { deletedVolumes, kept } = await threeDeleted(t);
  const levels = async () =>
    Object.fromEntries(
      signals.map((signal) => [signal, { capacity: 100, available: 9 - 3 * kept().length }]),
    ) as Levels;
  const diskUsage = async () => ({ containers: new Map(), emptyDirs: new Map() });
  await new EvictionManager({
    monitor: {
      sample: async () => ({ levels: await levels() }) as Sample,
      levels,
      localPathLevels: levels,
      diskUsage,
      processCount: async () => 0,
    },
    manager: { pods: () => [{}], evict: () => void t.fail("a pod was evicted") },
    images: { references: () => [], collect: async () => [] },
    deletedVolumes,
    thresholds: parseThresholds("nodefs.available<5%"),
    transitionPeriodMs: 0,
    pressureChanged: ({ disk }) => t.notOk(disk),
    clock: new FakeClock(),
    logger,
  }).round();
  t.same(kept(), ["a"]);
});
