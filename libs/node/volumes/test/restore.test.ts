// Staging and switching, in a pool and in a plain directory.
import { createReadStream } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import t from "tap";
import { systemPlatform as platform, type Platform } from "@triarch/platform";
import { compareTrees, plainHome, pooledHome, removeLeftovers, Staging, Switcher, type Home } from "../src/index.ts";
import { digHoles } from "../src/restic/holes.ts";
import { describeTree, isolate, sh, signal, TestPool } from "./support/test-pool.ts";

const skip = isolate(import.meta.filename);
t.setTimeout(300_000);
const fill = (folder: string, text: string) =>
  sh(
    'mkdir -p "$1/a/b"; cd "$1"; echo "$2" > a/b/f; echo "$2" > "only-$2"; chown 5:6 . a; ln -s /etc out; ln -s a in',
    folder,
    text,
  );
const read = (home: Home, path: string) => sh('cat "$1/$2" 2>/dev/null || echo absent', home.path, path);

async function stage(home: Home, source: string, path?: string): Promise<boolean> {
  const staging = new Staging(platform, home, path, signal);
  await staging.begin(undefined);
  await staging.copyFrom(source);
  return staging.finish();
}

async function volumesOf(disk: TestPool): Promise<{ readonly homes: readonly Home[]; readonly source: string }> {
  const homes = [await disk.addVolume("pooled"), plainHome(disk.root, "plain")];
  const source = join(disk.root, "source");
  for (const { data } of homes) fill(data, "new");
  fill(source, "old");
  return { homes, source };
}

t.test("a file, a missing folder and a whole volume are restored, and each can be undone", { skip }, async (t) => {
  const { homes, source } = await volumesOf(await TestPool.create(t));
  for (const home of homes) {
    const switcher = new Switcher(platform, home, signal);
    const undo = async (atMs: number): Promise<void> => {
      const { data, path } = (await switcher.lastReplaced())!;
      await stage(home, data, path);
      await switcher.replace({ id: "undo", path, atMs });
    };
    t.same([await stage(home, source, "a/b/f"), await switcher.missingPart("a/b/f")], [true, undefined]);
    await switcher.replace({ id: "file", path: "a/b/f", atMs: 1 });
    t.same([read(home, "a/b/f"), read(home, "only-new")], ["old", "new"], home.kind);
    await undo(2);
    t.equal(read(home, "a/b/f"), "new");

    sh('rm -r "$1/a"', home.data);
    t.same([await stage(home, source, "a/b/f"), await switcher.missingPart("a/b/f")], [true, "a"]);
    t.ok(await switcher.add({ id: "add", path: "a", atMs: 3 }));
    t.equal(describeTree(`${home.path}/a`), describeTree(`${source}/a`));
    await undo(4);
    t.equal(read(home, "a/b/f"), "absent");

    const before = describeTree(`${home.path}/`);
    await stage(home, source);
    await switcher.replace({ id: "all", atMs: 5, ofMs: 9 });
    t.equal(describeTree(`${home.path}/`), describeTree(source));
    t.match([await switcher.finished(), await switcher.unfinished()], [{ id: "all", ofMs: 9 }, undefined]);
    await undo(6);
    t.equal(describeTree(`${home.path}/`), before);
  }
});

t.test("files of any size get their holes back, and keep their attributes", { skip }, async (t) => {
  const { work, data } = await (await TestPool.create(t)).addVolume("sparse");
  const capability = "0x0100000200200000000000000000000000000000";
  sh(
    `cd "$1"; echo text > plain; seq 5000 > dense
    for size in 8K 1000K 1M 3M; do
      file="-a b $size"; { head -c "$size" /dev/zero; echo end; } > "./$file"
      chown 5:6 "./$file"; chmod 4555 "./$file"; setfattr -n security.capability -v "$2" "./$file"
    done`,
    data,
    capability,
  );
  const [before, names] = [describeTree(data), sh('ls "$1"', work)];
  await digHoles(platform, work, signal);
  t.equal(sh('cd "$1"; sync -f .; du -k -- -a* | cut -f1 | xargs', data), "4 4 4 4");
  t.same([describeTree(data), sh('ls "$1"', work)], [before, names]);
});

t.test("no path leads through a link, at either end", { skip }, async (t) => {
  const { homes, source } = await volumesOf(await TestPool.create(t));
  for (const home of homes) {
    t.same([await stage(home, source, "out/passwd"), await stage(home, source, "in/b/f")], [false, false]);
    for (const path of ["out/passwd", "in/b/f", "only-new/x"])
      await t.rejects(new Switcher(platform, home, signal).missingPart(path), /is a link or a file/);
  }
});

t.test("an upload reaches nothing outside its folder, and counts only if it is whole", { skip }, async (t) => {
  const disk = await TestPool.create(t);
  const {
    homes: [home],
    source,
  } = await volumesOf(disk);
  const upload = async (archive: Readable, path?: string) => {
    const staging = new Staging(platform, home!, path, signal);
    await staging.begin(undefined);
    await staging.unpack(archive);
    return staging.finish();
  };
  const archive = join(disk.root, "archive");
  sh('tar -cf "$1" --format=posix --transform "s,^source,data,S" -C "$2" source', archive, disk.root);
  t.ok(await upload(createReadStream(archive)));
  await compareTrees(platform, { expected: source, actual: join(home!.work, "staged/data") }, signal);
  t.ok(await upload(createReadStream(archive), "x/y"));
  await t.rejects(
    compareTrees(platform, { expected: source, actual: join(home!.work, "staged/data") }, signal),
    /differ/,
  );
  const cut = async function* () {
    yield* createReadStream(archive, { end: 3 * 1_536 - 1 });
    throw new Error("the connection was lost");
  };
  await t.rejects(upload(Readable.from(cut())), /connection was lost/);
  sh(
    'cd "$2"; ln -s "$2" data; tar -cf "$1" data; tar -rf "$1" --transform "s,^source/only-old,data/escaped," source/only-old',
    archive,
    disk.root,
  );
  t.notOk(await upload(createReadStream(archive)).catch(() => false));
  t.equal(sh('ls "$1" | grep escaped || true', disk.root), "");
});

t.test(
  "a switch that is cut before any of its programs leaves the old files or the new, once it is finished",
  { skip },
  async (t) => {
    const disk = await TestPool.create(t);
    const source = join(disk.root, "source");
    fill(source, "old");
    for (const path of [undefined, "a"]) {
      for (let allowed = 0; allowed < 4; allowed++) {
        const home = await disk.addVolume(`v${path}${allowed}`);
        fill(home.data, "new");
        await stage(home, source, path);
        let count = 0;
        const spawn = (...args: Parameters<Platform["programs"]["spawn"]>) => {
          if (count++ === allowed) throw new Error("the power is cut");
          return platform.programs.spawn(...args);
        };
        const failing = { ...platform, programs: { spawn } } as Platform;
        await t.rejects(new Switcher(failing, home, signal).replace({ id: "r", path, atMs: 1 }), /power is cut/);
        sh('xfs_io -x -c shutdown "$1"', disk.pool.folder);
        await disk.remount();
        await removeLeftovers(platform, home, signal);
        const switcher = new Switcher(platform, home, signal);
        const step = await switcher.unfinished();
        t.equal(step === undefined, allowed === 0, "pods are kept away from the first change on");
        if (step !== undefined) await switcher.replace(step);
        const kept = (await switcher.lastReplaced())?.data;
        t.same(
          [read(home, "a/b/f"), kept && sh('cat "$1/a/b/f"', kept)],
          allowed === 0 ? ["new", undefined] : ["old", "new"],
        );
      }
    }
  },
);

t.test(
  "a restore that does not fit leaves the volume as it was, and a missing volume appears whole",
  { skip },
  async (t) => {
    const disk = await TestPool.create(t);
    const [home, source] = [plainHome(disk.root, "small"), join(disk.root, "source")];
    sh('mkdir "$1"; mount -t tmpfs -o size=1M tmpfs "$1"', home.data);
    fill(home.data, "new");
    fill(source, "old");
    sh('head -c 2M /dev/urandom > "$1/a/large"', source);
    const [switcher, before] = [new Switcher(platform, home, signal), describeTree(`${home.data}/a`)];
    await stage(home, source, "a");
    await t.rejects(switcher.replace({ id: "r", path: "a", atMs: 1 }), /No space left.*as it was/);
    t.same([describeTree(`${home.data}/a`), await switcher.unfinished()], [before, undefined]);
    await t.rejects(switcher.missingPart(undefined), /mount point/);

    for (const missing of [pooledHome(disk.root, "p", "p.1"), plainHome(disk.root, "q")]) {
      sh('ln -s .pool/volumes/gone/data "$1"', missing.path);
      await stage(missing, source);
      t.equal(read(missing, "a/b/f"), "absent");
      await new Switcher(platform, missing, signal).create({ id: "r", atMs: 1 });
      t.equal(describeTree(`${missing.path}/`), describeTree(source));
    }
  },
);

t.test("what killed work has left is removed, and the whole copies stay", { skip }, async (t) => {
  const { homes, source } = await volumesOf(await TestPool.create(t));
  for (const home of homes) {
    await removeLeftovers(platform, home, signal);
    await stage(home, source);
    sh('cd "$1"; mkdir -p {capture,verify,.removing-staged,{points,replaced}/{1,.removing-2}}/data', home.work);
    await removeLeftovers(platform, home, signal);
    const left = sh('cd "$1"; find . -mindepth 1 -maxdepth 2 ! -path "./data*" | sort | xargs', home.work);
    t.same([left, read(home, "a/b/f")], ["./points ./points/1 ./replaced ./replaced/1", "new"], home.kind);
  }
});
