// The limits on process ids, for each pod and for the node, and the flags of those and of the logs.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import { PodCgroups } from "@triarch/machine";
import { systemPlatform, type Platform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { admissionFailure } from "../src/admission/node-fit.ts";
import { nodeStatus, type NodeStatusInput } from "../src/node/node-status.ts";
import { PodCgroup } from "../src/pods/pod-cgroup.ts";
import type { PodContext } from "../src/pods/pod-context.ts";
import { EvictionManager, type Pressure } from "../src/resources/eviction-manager.ts";
import { parseThresholds, signals, type Levels } from "../src/resources/eviction-plan.ts";
import { processIdLevel, reserveProcessIds } from "../src/resources/process-ids.ts";
import { logFilesFlag, logSizeFlag, pidsFlag, reservedFlag } from "../src/resources/resource-flags.ts";
import type { Sample } from "../src/resources/usage-monitor.ts";

const kernel: Readonly<Record<string, string>> = {
  "/proc/sys/kernel/pid_max": "32768\n",
  "/proc/sys/kernel/threads-max": "15000\n",
  "/proc/loadavg": "0.10 0.20 0.30 2/14500 4711\n",
};
const machine = { files: { readFile: async (path: string) => kernel[path] } } as unknown as Platform;
const pod = (uid: string, priority = 0): Pod => ({ metadata: { uid }, spec: { priority, containers: [] } });

const layouts = {
  v1: { tree: { cpu: {}, pids: {} }, top: "pids/kubepods" },
  v2: { tree: { "cgroup.controllers": "cpu memory pids\n" }, top: "kubepods" },
};

for (const [version, { tree, top }] of Object.entries(layouts)) {
  t.test(`limits on cgroup ${version}`, async (t) => {
    const root = t.testdir(tree);
    const cgroups = new PodCgroups({ driver: "cgroupfs", root }, { platform: systemPlatform });
    const read = (file: string): string => readFileSync(join(root, top, file), "utf8");
    await new PodCgroup({ cgroups, podPidsMax: 100, logger: silentLogger } as PodContext).create(pod("a"));
    t.equal(read("besteffort/poda/pids.max"), "100");
    if (version === "v2") t.equal(read("besteffort/cgroup.subtree_control"), "+pids");
    await systemPlatform.files.writeFile(join(root, top, "besteffort/poda/pids.current"), "7\n");
    if (version === "v1")
      await systemPlatform.files.mkdir(join(root, "cpu/kubepods/besteffort/poda"), { recursive: true });
    t.same([await cgroups.processCount("a"), await cgroups.processCount("none")], [7, 0]);
    await reserveProcessIds(machine, cgroups, 1_000);
    t.equal(read("pids.max"), "14000");
    await t.rejects(reserveProcessIds(machine, cgroups, 15_000), /has only 15000/);
    await reserveProcessIds(machine, cgroups, 0);
    t.equal(read("pids.max"), "max", "a reservation that is withdrawn is lifted");
  });
}

t.test("limits with the systemd driver", async (t) => {
  const calls: string[] = [];
  const systemctl = async (args: readonly string[]) => calls.push(args.join(" "));
  const cgroups = new PodCgroups(
    { driver: "systemd", root: t.testdir(layouts.v2.tree), systemctl },
    { platform: systemPlatform },
  );
  await reserveProcessIds(machine, cgroups, 0);
  await reserveProcessIds(machine, cgroups, 1_000);
  await cgroups.limitProcesses("a", 100, "Burstable");
  t.same(calls, [
    "set-property --runtime kubepods.slice TasksMax=14000",
    "set-property --runtime kubepods-burstable-poda.slice TasksMax=100",
  ]);
});

t.test("without the kernel's controller, a pod runs with a warning", async (t) => {
  const cgroups = new PodCgroups({ driver: "cgroupfs", root: t.testdir({ cpu: {} }) }, { platform: systemPlatform });
  const events: unknown[] = [];
  const recorder = { event: (...args: unknown[]) => void events.push(args.slice(1)) };
  const context = { cgroups, podPidsMax: 100, logger: silentLogger, recorder } as unknown as PodContext;
  t.equal(await new PodCgroup(context).create(pod("a")), "/kubepods/besteffort/poda");
  t.match(events, [["Warning", "FailedToLimitPids", /no pids cgroup controller/]]);
});

t.test("a node that is short of process ids reports it, rejects pods, and evicts the one with the most", async (t) => {
  const level = await processIdLevel(machine);
  t.same(level, { capacity: 15_000, available: 500 });
  const plenty = Object.fromEntries(signals.map((signal) => [signal, { capacity: 1, available: 1 }]));
  const levels = async () => ({ ...plenty, "pid.available": level }) as Levels;
  const counts: Readonly<Record<string, number>> = { few: 3, many: 900, important: 9_000 };
  const evicted: unknown[] = [];
  let pressure: Pressure | undefined;
  await new EvictionManager({
    monitor: {
      sample: async () => ({ levels: await levels() }) as Sample,
      levels,
      localPathLevels: levels,
      diskUsage: () => Promise.reject(new Error("not used")),
      processCount: async ({ metadata }) => counts[metadata?.uid ?? ""] ?? 0,
    },
    manager: {
      pods: () => [pod("few"), pod("important", 10), pod("many")],
      evict: ({ metadata }, { message }) => void evicted.push(metadata?.uid, message),
    },
    images: { references: () => [], collect: async () => (t.fail("images were collected"), []) },
    deletedVolumes: { removeWhile: async (isDue) => (t.notOk(await isDue(0), "deleted volumes stay"), []) },
    thresholds: parseThresholds("pid.available<5%"),
    transitionPeriodMs: 0,
    pressureChanged: (changed) => (pressure = changed),
    clock: new FakeClock(),
    logger: silentLogger,
  }).round();
  t.same(evicted, ["many", "The node was low on resource: pids. Threshold quantity: 750, available: 500."]);
  const facts = { cpuMillis: 1, memoryBytes: 1, storageBytes: 1 };
  const status = nodeStatus({ facts, allocatable: facts, maxPods: 9, pressure, nowMs: 0 } as NodeStatusInput);
  t.same(
    status.conditions?.filter((condition) => condition.status === "True").map(({ type }) => type),
    ["PIDPressure"],
  );
  t.match(admissionFailure(pod("new"), { node: { status }, others: [], allowedUnsafeSysctls: [] }), {
    message: /\[PIDPressure\]/,
  });
});

t.test("flags", (t) => {
  t.same([pidsFlag("-1"), pidsFlag("500"), logSizeFlag("50Mi"), logFilesFlag("5")], [-1, 500, 50 * 2 ** 20, 5]);
  t.equal(reservedFlag("memory=1Gi,pid=1k").get("pid"), 1_000);
  for (const bad of ["", "-2", "1.5", "1k", "4194305"]) t.throws(() => pidsFlag(bad), /whole number/);
  for (const bad of ["", "0", "-1Mi", "10m", "10MB"]) t.throws(() => logSizeFlag(bad), /such as 50Mi/);
  for (const bad of ["", "1", "2.5"]) t.throws(() => logFilesFlag(bad), /at least 2/);
  t.end();
});
