// The gateway on a directory, with real restic: interrupted creation, forged files, and the end of a repository.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, readdir, rm, utimes, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t, { type Test } from "tap";
import { systemPlatform as platform, type Platform } from "@triarch/platform";
import { Gateway } from "../../src/volumes/gateway/gateway.ts";
import { dayMs } from "../../src/volumes/retention.ts";

if (spawnSync("restic", ["version"]).status !== 0) t.plan(0, "needs restic");
t.setTimeout(120_000);

const gateway = new Gateway(platform, new AbortController().signal);
const keys = { volumeKeys: [{ name: "k", secret: "AAAA" }], recipients: [], isPlain: true };
const [repository, clusterId] = ["shop/db/pv-1", "c0ffee"];
const placeAt = (path: string) => ({ destination: { kind: "directory", path }, clusterId }) as const;
const prepare = () => gateway.prepare({ place: placeAt("/unused"), repository, keys, keyName: "k" });
const prepared = await prepare();

async function created(t: Test) {
  const directory = t.testdir();
  const own = { place: placeAt(directory), repository, keys };
  await gateway.create({ ...own, prepared });
  const folder = join(directory, "volumes", clusterId, repository);
  const upkeep = (isClaimed: boolean, afterMs = 0) => {
    const retention = { intervalMs: dayMs, keepCount: 2, nowMs: Date.now() + afterMs };
    return gateway.upkeep({ ...own, isClaimed, retention });
  };
  return { own, directory, folder, upkeep };
}

t.test("a creation that was interrupted, or has lost a race, leaves one key", async (t) => {
  const { own, folder } = await created(t);
  const [later, keyFiles] = [await prepare(), () => readdir(join(folder, "keys"))];
  const first = await keyFiles();
  await gateway.create({ ...own, prepared: later });
  t.same(await keyFiles(), first, "an existing repository stays");
  await rm(join(folder, "config"));
  await gateway.create({ ...own, prepared: later });
  t.same(
    (await keyFiles()).map((id) => `keys/${id}`),
    Object.keys(later.files).filter((name) => name !== "config"),
  );
  await rm(join(folder, "config"));
  await mkdir(join(folder, "index"));
  await writeFile(join(folder, "index", "a".repeat(64)), "");
  await t.rejects(gateway.create({ ...own, prepared }), /has lost its file config/, "one with data is never replaced");
});

t.test("a cluster without keys opens a plain repository, and one with keys leaves no plain password", async (t) => {
  const { own, folder } = await created(t);
  const open = async (changes: object) => {
    const places = { own: own.place, sources: [], skipsFailures: false };
    return (await gateway.open({ ...places, repository, keys: { ...keys, ...changes }, maySeal: true })).found
      ?.password;
  };
  const password = await open({});
  t.equal(await open({ volumeKeys: [] }), password);
  t.equal(await open({ isPlain: false }), password);
  t.notOk(existsSync(join(folder, "password.txt")));
  await t.rejects(open({ volumeKeys: [], isPlain: false }), /lacks the key/);
});

t.test("an uncommitted snapshot goes after a day, despite an abandoned lock and although it is forged", async (t) => {
  const { own, folder, upkeep } = await created(t);
  const [snapshot, longAgo] = ["b".repeat(64), new Date(Date.now() - 2 * dayMs)];
  for (const type of ["snapshots", "locks"]) {
    await mkdir(join(folder, type));
    await writeFile(join(folder, type, snapshot), "x".repeat(100));
  }
  await upkeep(true);
  t.same(await readdir(join(folder, "snapshots")), [snapshot]);
  for (const type of ["snapshots", "locks"]) await utimes(join(folder, type, snapshot), longAgo, longAgo);
  const commit = { snapshot, atMs: 1, currentAtMs: 1, isPoint: true, sizeBytes: 1 };
  await t.rejects(gateway.commit({ ...own, commit }), /no recent snapshot/);
  await upkeep(true);
  t.same([await readdir(join(folder, "snapshots")), await readdir(join(folder, "locks"))], [[], []]);
  t.notOk(existsSync(join(folder, "prune-due")));
});

t.test("a repository goes only when its claim has stayed away for the whole retention", async (t) => {
  const { own, directory, folder, upkeep } = await created(t);
  const isMarked = async () => (await readdir(folder)).some((name) => name.startsWith("unclaimed-"));
  await upkeep(false);
  await upkeep(false, 2 * dayMs);
  t.ok(await isMarked());
  await upkeep(true, 10 * dayMs);
  t.notOk(await isMarked(), "the claim has returned");
  await upkeep(false, 10 * dayMs);
  await gateway.upkeep({ ...own, isClaimed: false, retention: undefined });
  t.same(await gateway.repositories(own), [repository], "the period begins again");
  await upkeep(false, 14 * dayMs);
  t.same(await readdir(join(directory, "volumes", clusterId)), [".incoming"]);
});

t.test("a directory is not used without its mount", async (t) => {
  const place = placeAt(t.testdir());
  for (const [rule, message] of [
    [{ mountPoint: "/absent/share" }, /not mounted/],
    [{ isRemote: true }, /network file system/],
  ] as const)
    await t.rejects(gateway.create({ place: { ...place, ...rule }, repository, keys, prepared }), message);
  t.same(await readdir(place.destination.path), []);
});

t.test("a share that hangs fails the call, and a source serves a restore meanwhile", async (t) => {
  const { own } = await created(t);
  const stat = (path: string) => (path === "/hung" ? new Promise(() => undefined) : platform.files.stat(path));
  const after = (delayMs: number, run: () => void) => platform.timers.after(delayMs / 30, run);
  const hanging = { ...platform, files: { ...platform.files, stat }, timers: { ...platform.timers, after } };
  const open = (skipsFailures: boolean, name = repository) => {
    const places = { own: placeAt("/hung"), sources: [own.place], skipsFailures };
    const order = { ...places, repository: name, keys, maySeal: false };
    return new Gateway(hanging as Platform, new AbortController().signal).open(order);
  };
  await Promise.all([
    t.rejects(open(false), /does not respond/),
    t.resolveMatch(open(true), { found: { isOwn: false }, ownCopies: undefined }),
    t.rejects(open(true, "shop/db/other"), /does not respond/, "it is not taken for absent"),
  ]);
});

t.test("a claim's listing has the shape of its volume at the last commit", async (t) => {
  const { own, folder } = await created(t);
  const commit = { snapshot: "b".repeat(64), atMs: 1, currentAtMs: 1, isPoint: true, sizeBytes: 1 };
  await mkdir(join(folder, "snapshots"));
  await writeFile(join(folder, "snapshots", commit.snapshot), "x");
  const order = { own: own.place, sources: [], skipsFailures: false, claim: "shop/db" };
  const listedShape = async () => (await gateway.claim(order)).repositories.map(({ shape }) => shape);
  for (const capacity of ["50Gi", "80Gi"]) {
    const shape = { capacity, accessModes: ["ReadWriteOncePod"], storageClassName: "fast", isLimited: true };
    await gateway.commit({ ...own, commit, shape });
    t.same(await listedShape(), [shape]);
  }
  await writeFile(join(folder, "volume.json"), '{"capacity":1}');
  t.same(await listedShape(), [undefined], "a damaged file hides no copy");
});

t.test("a save notices that folders of its repository were deleted", async (t) => {
  const id = "b".repeat(64);
  const openAfterLoss = async (t: Test, lost: readonly string[]) => {
    const { own, folder } = await created(t);
    for (const name of ["snapshots", "index", "data/bb"]) {
      await mkdir(join(folder, name), { recursive: true });
      await writeFile(join(folder, name, id), "x");
    }
    await gateway.commit({ ...own, commit: { snapshot: id, atMs: 1, currentAtMs: 1, isPoint: true, sizeBytes: 1 } });
    for (const name of lost) await rm(join(folder, name), { recursive: true });
    const order = { own: own.place, sources: [], skipsFailures: false, repository, keys, maySeal: true };
    return { own, open: () => gateway.open(order) };
  };
  await t.test("none", async (t) => {
    t.equal((await (await openAfterLoss(t, [])).open()).found?.copies.length, 1);
  });
  await t.test("a copy without its snapshot is saved again", async (t) => {
    t.same((await (await openAfterLoss(t, ["snapshots"])).open()).found?.copies, []);
  });
  for (const lost of ["keys", "index", `data/bb/${id}`])
    await t.test(`nothing is added without ${lost.slice(0, 7)}`, async (t) => {
      await t.rejects((await openAfterLoss(t, [lost])).open(), /has lost the files in .*put them back/);
    });
  await t.test("an emptied one is created again", async (t) => {
    const { own, open } = await openAfterLoss(t, ["keys", "index", "data", "snapshots"]);
    t.same(await open(), { found: undefined, ownCopies: [] });
    await gateway.create({ ...own, prepared });
    t.same((await open()).found?.copies, []);
  });
});
