// A member on an ext4 file system that root fills to the last block. The file runs in a mount namespace of its own.
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statfsSync, utimesSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { utf8 } from "@triarch/base";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { readWritableSpace } from "../src/server/disk-space.ts";
import { LocalCluster } from "./local-cluster.ts";

const canMount =
  process.getuid?.() === 0 && existsSync("/dev/loop-control") && spawnSync("mkfs.ext4", ["-V"]).status === 0;
if (canMount && process.argv[2] !== "isolated") {
  const args = ["--mount", "--propagation", "private", process.execPath, import.meta.filename, "isolated"];
  process.exit(spawnSync("unshare", args, { stdio: "inherit" }).status ?? 1);
}
const skip = canMount ? false : "needs root, a loop device and mkfs.ext4";

t.test("a writer that takes every block stops neither the member nor a deletion nor a start", { skip }, async (t) => {
  const cluster = await LocalCluster.start(t, 1);
  await cluster.stop("m1");
  const disk = mkdtempSync(join(tmpdir(), "triarch-ballast-"));
  execFileSync("sh", [
    "-ec",
    'truncate -s 400M "$0/image"; mkfs.ext4 -q -b 4096 "$0/image"; mount -o loop "$0/image" "$0"',
    disk,
  ]);
  t.teardown(async () => {
    await cluster.close();
    execFileSync("umount", ["--lazy", disk]);
    rmSync(disk, { recursive: true });
  });
  const options = { dataDir: join(disk, "store"), ballastBytes: 2 ** 30, sweepIntervalMs: 50 };
  execFileSync("cp", ["-a", cluster.dir("m1"), options.dataDir]);
  const pieces = (): number =>
    readdirSync(join(options.dataDir, "member/ballast")).filter((name) => /^\d/.test(name)).length;
  let fills = 0;
  const fill = (): void => {
    const script = 'fallocate -l 1G "$0"; dd if=/dev/zero of="$0.rest" bs=4k count=20000 conv=fsync';
    spawnSync("sh", ["-c", script, join(disk, `filler-${fills++}`)]);
  };
  let { server } = await cluster.startMember("m1", options);
  const put = (key: string, reserve?: "cleanup") =>
    server
      .txn({ success: [{ requestPut: { key: utf8(key), value: new Uint8Array(100_000) } }] }, reserve)
      .then(() => "ok", String);
  await waitFor(async () => existsSync(join(options.dataDir, "member/ballast")) && pieces() === 8);

  fill();
  await waitFor(async () => pieces() === 7 && (await put("first")) === "ok");
  const { freeBytes } = await readWritableSpace(platform, disk);
  t.ok(freeBytes > 5 * 2 ** 20, `the released piece counts as free space: ${freeBytes}`);
  // The pause before the next release counts from the folder's last change.
  const changedAgo = (ms: number) =>
    utimesSync(join(options.dataDir, "member/ballast"), new Date(), new Date(Date.now() - ms));
  const holding = setInterval(() => changedAgo(0), 100);
  t.teardown(() => clearInterval(holding));
  fill();
  await waitFor(async () => /^disk full/.test((await server.status()).errors.join()));
  await waitFor(async () => /space exceeded/.test(await put("ordinary")));
  // More than the zeros that the WAL has written ahead.
  for (let i = 0; i < 20; i++) t.equal(await put(`marked-${i}`, "cleanup"), "ok");
  t.match([pieces(), statfsSync(disk).bavail], [7, 0], "all of that went into the logs' own blocks");
  const levelLog = readFileSync(join(options.dataDir, "member/db/LOG"), "utf8");
  t.notMatch(levelLog, /No space left/, "the member has started no compaction that could only fail");

  await cluster.stop("m1");
  clearInterval(holding);
  fill();
  changedAgo(60_000);
  ({ server } = await cluster.startMember("m1", options));
  await cluster.leader();
  t.equal((await server.range({ key: utf8("marked-"), rangeEnd: utf8("marked."), countOnly: true })).count, 20);

  for (const name of readdirSync(disk)) if (name.startsWith("filler-")) rmSync(join(disk, name));
  await waitFor(async () => pieces() === 8 && (await put("last")) === "ok");
});
