// Pod cgroups on fixture directories, the local image's archive, and bind mounts.
import { spawnSync } from "node:child_process";
import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import type Docker from "dockerode";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { findStaticBusybox, loadDockerImages, PodCgroups, runCommand, withBusyboxArchive } from "../src/index.ts";

const limits = { cpuShares: 1024, cpuQuotaMicros: 25_500, memoryLimitBytes: 64 << 20 };
const read = (root: string, ...files: string[]) => Promise.all(files.map((file) => readFile(join(root, file), "utf8")));

t.test("cgroup v2", async (t) => {
  const root = t.testdir({ "cgroup.controllers": "cpuset cpu io memory pids\n" });
  const cgroups = new PodCgroups({ driver: "cgroupfs", root }, { platform });
  t.equal(await cgroups.workingSetBytes("a-b"), 0);
  await cgroups.apply("a-b", limits);
  const pod = join(root, cgroups.parentOf("a-b"));
  t.same(await read(pod, "cpu.weight", "cpu.max", "memory.max"), ["39", "25500 100000", "67108864"]);
  t.same(await read(root, "cgroup.subtree_control", "kubepods/cgroup.subtree_control"), [
    "+cpu +memory",
    "+cpu +memory",
  ]);
  await writeFile(join(pod, "memory.current"), "900\n");
  await writeFile(join(pod, "memory.stat"), "anon 500\ninactive_file 300\n");
  t.equal(await cgroups.workingSetBytes("a-b"), 600);
  t.equal(await cgroups.oomKills("a-b"), 0);
  await writeFile(join(pod, "memory.events"), "oom 1\noom_kill 2\noom_group_kill 1\n");
  t.equal(await cgroups.oomKills("a-b"), 2);
  t.equal(cgroups.parentOf("../x"), "/kubepods/pod___x");
});

t.test("cgroup v1", async (t) => {
  const root = t.testdir({ cpu: {}, memory: {} });
  await new PodCgroups({ driver: "cgroupfs", root }, { platform }).apply("a", limits);
  const files = [
    "cpu/kubepods/poda/cpu.shares",
    "cpu/kubepods/poda/cpu.cfs_quota_us",
    "memory/kubepods/poda/memory.limit_in_bytes",
  ];
  t.same(await read(root, ...files), ["1024", "25500", "67108864"]);
});

t.test("the systemd driver uses a slice", async (t) => {
  const root = t.testdir({ "cgroup.controllers": "", "kubepods.slice": { "kubepods-poda_b.slice": {} } });
  const calls: string[] = [];
  const cgroups = new PodCgroups(
    { driver: "systemd", root, systemctl: async (args) => calls.push(args.join(" ")) },
    { platform },
  );
  await cgroups.apply("a-b", limits);
  await cgroups.remove("a-b");
  await cgroups.remove("a-b");
  t.same(calls, [
    "set-property --runtime kubepods-poda_b.slice CPUWeight=39 CPUQuota=26% MemoryMax=67108864",
    "start kubepods-poda_b.slice",
    "stop kubepods-poda_b.slice",
  ]);
  await cgroups.apply("c", { cpuShares: 2 }, "BestEffort");
  t.same(calls.slice(3), [
    "set-property --runtime kubepods-besteffort-podc.slice CPUWeight=1",
    "start kubepods-besteffort-podc.slice",
    "set-property --runtime kubepods-besteffort.slice CPUWeight=1",
  ]);
});

t.test("QoS classes", async (t) => {
  const root = t.testdir({ "cgroup.controllers": "cpu memory\n", kubepods: { podold: {} } });
  const cgroups = new PodCgroups({ driver: "cgroupfs", root }, { platform });
  await Promise.all(["a", "b", "old"].map((uid) => cgroups.apply(uid, limits, "Burstable")));
  await cgroups.apply("c", { cpuShares: 2 }, "BestEffort");
  t.same(
    ["a", "c", "old"].map((uid) => cgroups.parentOf(uid, "Burstable")),
    ["/kubepods/burstable/poda", "/kubepods/besteffort/podc", "/kubepods/podold"],
    "a cgroup stays where it is",
  );
  t.same(await read(join(root, "kubepods"), "burstable/cpu.weight", "besteffort/cpu.weight"), ["78", "1"]);
  t.same([await cgroups.memoryLimitBytes("a"), await cgroups.memoryLimitBytes("c")], [64 << 20, Infinity]);
  for (const file of await readdir(join(root, "kubepods/burstable/poda")))
    await rm(join(root, "kubepods/burstable/poda", file));
  await cgroups.remove("a");
  t.same(await read(root, "kubepods/burstable/cpu.weight"), ["39"]);
});

t.test("huge pages are limited in every size, or not at all", async (t) => {
  const files = ["hugetlb.2MB.max", "hugetlb.2MB.rsvd.max", "hugetlb.1GB.max", "hugetlb.2MB.current"];
  const slice = { "kubepods-poda.slice": Object.fromEntries(files.map((file) => [file, "max"])) };
  const root = t.testdir({ "cgroup.controllers": "cpu memory hugetlb\n", "kubepods.slice": slice });
  const cgroups = new PodCgroups({ driver: "systemd", root, systemctl: async () => {} }, { platform });
  const withPages = { hugePageLimitsBytes: { "2MB": 4 << 20 } };
  await cgroups.apply("a", withPages);
  t.same(await read(join(root, "kubepods.slice/kubepods-poda.slice"), ...files), ["4194304", "4194304", "0", "max"]);
  t.same(await read(root, "cgroup.subtree_control", "kubepods.slice/cgroup.subtree_control"), ["+hugetlb", "+hugetlb"]);
  await writeFile(join(root, "cgroup.controllers"), "cpu memory\n");
  await t.rejects(cgroups.apply("a", withPages), /no hugetlb cgroup controller/);
});

t.test(
  "the image does not depend on the umask",
  { skip: !(await findStaticBusybox({ platform })) && "needs busybox" },
  async (t) => {
    const listing = (archive: string) =>
      runCommand("sh", ["-c", 'tar -xOf "$0" layer.tar | tar -tv', archive], { platform });
    const usual = await withBusyboxArchive({ "a:1": {} }, listing);
    const umask = process.umask(0o077);
    t.equal(await withBusyboxArchive({ "a:1": {} }, listing).finally(() => process.umask(umask)), usual);
    t.match(usual, /^drwxr-xr-x .* \.\/bin\/$/m);
  },
);

t.test("an import that fails is reported", async (t) => {
  const docker = { loadImage: async () => Readable.from(['{"errorDetail":{"message":"no space left"}}\n']) };
  await t.rejects(loadDockerImages(docker as unknown as Docker, import.meta.filename), /no space left/);
});

const mayMount = spawnSync("unshare", ["--mount", "true"]).status === 0;
t.test(
  "removing a bind leaves what the host mounted below its source",
  { skip: !mayMount && "needs root" },
  async (t) => {
    const script = `
    import { existsSync } from "node:fs";
    import { bindMount, runCommand, unmountBelow } from ${JSON.stringify(join(import.meta.dirname, "../src/index.ts"))};
    import { systemPlatform as platform } from ${JSON.stringify(import.meta.resolve("@triarch/platform"))};
    const sh = (text) => runCommand("sh", ["-ec", text], { platform });
    await sh("mount -t tmpfs t top; mount --make-shared top; mkdir -p top/source/disk top/pod/new top/pod/old");
    await bindMount("top/source", "top/pod/new", { platform });
    await sh("mount --bind top/source top/pod/old; mount -t tmpfs t top/source/disk; touch top/source/disk/data");
    console.log(existsSync("top/pod/new/disk/data"));
    await unmountBelow("top/pod", { platform });
    console.log(existsSync("top/source/disk/data"), existsSync("top/pod/new/disk"));`;
    const args = ["--mount", process.execPath, "--input-type=module", "--eval", script];
    t.equal(await runCommand("unshare", args, { cwd: t.testdir({ top: {} }), platform }), "true\ntrue false\n");
  },
);

t.test("only an unused bind of a directory onto itself is removed", { skip: !mayMount && "needs root" }, async (t) => {
  const script = `
    import * as machine from ${JSON.stringify(join(import.meta.dirname, "../src/index.ts"))};
    import { systemPlatform as platform } from ${JSON.stringify(import.meta.resolve("@triarch/platform"))};
    await machine.runCommand("mkdir", ["-p", "unused", "used/volume", "disk", "moved", "elsewhere"], { platform });
    for (const name of ["unused", "used"]) await machine.makeSharedMount(name, { platform });
    for (const name of ["used/volume", "disk"]) await machine.mountTmpfs(name, ["size=1m"], { platform });
    await machine.bindMount("elsewhere", "moved", { platform });
    for (const name of ["unused", "disk"]) await machine.runCommand("mount", ["--bind", name, name], { platform });
    for (const name of ["unused", "used", "disk", "moved", "missing"]) {
      await machine.removeSelfBind(name, { platform });
      if (await machine.isMountPoint(name, { platform })) console.log(name);
    }`;
  const args = ["--mount", process.execPath, "--input-type=module", "--eval", script];
  t.equal(await runCommand("unshare", args, { cwd: t.testdir(), platform }), "used\ndisk\nmoved\n");
});
