// A pool on an ext4 disk that fills up.
import { spawnSync } from "node:child_process";
import { statfsSync, statSync } from "node:fs";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { discard, shortageOf, type Home } from "../src/index.ts";
import { expectedOfQuotas, tryQuotas } from "./support/quota-trial.ts";
import { capturePoint, isolate, sh, signal, TestPool } from "./support/test-pool.ts";

const skip = isolate(import.meta.filename);
t.setTimeout(300_000);
const mebi = 2 ** 20;
const freeOf = (folder: string) => statfsSync(folder).bavail * statfsSync(folder).bsize;
/** @returns its error */
const attempt = (text: string, { data }: Home) => spawnSync("sh", ["-c", text], { cwd: data, encoding: "utf8" }).stderr;
const write = (name: string, mebis: number) =>
  `dd if=/dev/zero of=${name} bs=1M count=${mebis} conv=fsync,notrunc status=none`;

t.test("a full disk gives a writer ENOSPC, and leaves the pool sound", { skip }, async (t) => {
  const disk = await TestPool.create(t, 2);
  const home = await disk.addVolume("v");
  sh('head -c 100M /dev/urandom > "$1/kept"; head -c 100M /dev/urandom > "$1/rewritten"', home.data);
  const digest = sh('md5sum < "$1/kept"', home.data);
  await capturePoint([{ home, previousAtMs: undefined }], []);
  // Another program takes all of the disk, the reserve too.
  sh('fallocate -l 10G "$1/other" 2>/dev/null || true', disk.root);
  t.ok(freeOf(disk.root) < mebi);
  t.match(
    attempt(`fallocate -l ${freeOf(home.data) - 150 * mebi} most; ${write("new", 400)}`, home),
    /^[^\n]*No space left on device\n$/,
  );
  t.match(attempt(write("rewritten", 100), home), /No space left on device/, "also where a point shares the blocks");
  await disk.pool.balance();
  t.equal(shortageOf(disk.pool.space!), "critical");
  sh('umount "$1"; xfs_repair -n -f "$1.img" 2>/dev/null', disk.pool.folder);
  await disk.remount();
  t.equal(sh('md5sum < "$1/kept"', home.data), digest);
});

t.test(
  "it grows beyond its first size with its volumes, up to the reserve, and gives the space back",
  { skip },
  async (t) => {
    const disk = await TestPool.create(t, 12);
    const home = await disk.addVolume("v");
    let count = 0;
    for (; count < 100 && attempt(`fallocate -l 200M ${count}`, home) === ""; count++) await disk.pool.balance();
    t.ok(count * 200 * mebi > 10 * 1_024 * mebi, `${count} files of 200 MiB fit`);
    t.ok(freeOf(disk.root) >= 256 * mebi && freeOf(disk.root) < 600 * mebi, "the reserve stays free");
    await discard(platform, home.work, signal);
    disk.pool.demand = { promisedBytes: 0, usedBytes: 0, isOpenEnded: false };
    await waitFor(async () => (await disk.pool.balance(), freeOf(disk.root) > 10 * 1_024 * mebi));
    t.ok(freeOf(disk.pool.folder) > 200 * mebi);
  },
);

t.test("it takes back what fstrim has removed, and mounts itself again under a running pod", { skip }, async (t) => {
  const disk = await TestPool.create(t);
  const home = await disk.addVolume("v");
  const before = freeOf(disk.root);
  sh('fstrim "$1"', disk.pool.folder);
  await waitFor(async () => statSync(`${disk.pool.folder}.img`).blocks * 512 < 100 * mebi, { what: "fstrim's holes" });
  await disk.pool.balance();
  t.ok(disk.pool.space!.unbackedBytes === 0 && freeOf(disk.root) < before + 300 * mebi);
  sh('mkdir "$1/pod"; mount --bind "$2" "$1/pod"; umount "$1/.pool"; echo written > "$1/pod/f"', disk.root, home.data);
  await disk.pool.balance();
  t.equal(
    sh('cat "$1/f"; stat -c %d "$1/" "$2/pod" | uniq | wc -l', home.path, disk.root),
    "written\n1",
    "it is the same file system",
  );
});

t.test("a disk that is too small, or is no disk, gets no pool and keeps no file of it", { skip }, async (t) => {
  const disk = new TestPool(t, 1);
  await t.rejects(disk.pool.create(), /has no room for a pool/);
  sh('mount -t tmpfs -o size=4G tmpfs "$1"', disk.root);
  await t.rejects(disk.pool.create(), /is on tmpfs/);
  t.equal(sh('ls -A "$1"; umount "$1"', disk.root), "");
});

t.test("a volume's size is enforced, can be raised, and leaves out its points", { skip }, async (t) => {
  const disk = await TestPool.create(t);
  if (disk.pool.quotas === undefined) t.pass("needs a kernel with XFS quotas", { skip: true });
  else t.same(await tryQuotas(disk.pool, disk.root), expectedOfQuotas);
});
