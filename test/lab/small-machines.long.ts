// The install guide's three servers, with triarch's processes on each limited to the memory that the guide states.
// Tenants come and go for BUSY_MINUTES (30) while volumes are written, copied and saved, and then the guide's drills must pass.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import { MemoryLimit, needsLab, needsMemoryLimit } from "@triarch/lab";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { blockWith, fromGuide, tokenIn } from "../docs/install-guide.ts";
import { healthy } from "../hosts/servers.ts";
import { credentials, withoutSeaweed } from "../recovery/seaweed.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { startBucket } from "./bucket.ts";
import { HostLab } from "./host-lab.ts";
import type { LabHost } from "./lab-host.ts";
import { deployLedgers } from "./ledgers.ts";

const mib = 2 ** 20;
const limitMib = Number.parseInt(fromGuide("750 MiB"));
const minutes = Number(process.env["BUSY_MINUTES"] ?? 30);
const reportEveryMinutes = 10;
/** Three intervals of the saves. */
const savedAgeMsMax = 15 * 60_000;
const timeout = (minutes + 25) * 60_000;

async function install([s1, ...others]: readonly [LabHost, ...LabHost[]], endpoint: string): Promise<void> {
  const bucket = { ENDPOINT: endpoint, ACCESS_KEY: credentials.accessKeyId, SECRET_KEY: credentials.secretAccessKey };
  const follow = (server: LabHost, part: string, TOKEN = ""): Promise<string> =>
    server.run(blockWith(part, { ...bucket, TOKEN }));
  await follow(s1, "--cluster-init");
  const token = tokenIn(await follow(s1, "token create"));
  await Promise.all(others.map((server) => follow(server, "server --join", token)));
  await follow(s1, "create deployment");
  await follow(s1, "triarch kubeconfig");
  for (const server of [s1, ...others]) await follow(server, "/etc/triarch/s3");
  await follow(s1, "recovery-key export");
  await follow(s1, "snapshot schedule");
}

/** Four claims with standbys, which are saved twelve times as often as by default. */
async function deployVolumes(server: LabHost): Promise<void> {
  await server.kubectl("annotate", "storageclass", "--all", "triarch.dev/backup-every=5m");
  await deployLedgers(server, "shop", "preferred");
  await server.kubectl("-n", "shop", "rollout", "status", "statefulset/db", "--timeout=5m");
}

/** Replaces 20 MB of each database's 200, in 200 files. */
async function writeVolumes(server: LabHost, minute: number): Promise<void> {
  const script = `for i in $(seq 200); do head -c 100000 /dev/urandom >/data/${minute % 10}-$i; done`;
  // The virtual IP may move on a saturated machine, which resets the connection.
  for (const pod of ["db-0", "db-1", "db-2"])
    await until(`${pod} to write`, 180_000, () => server.kubectl("-n", "shop", "exec", pod, "--", "sh", "-c", script));
}

/** The long-running processes in a limit, each with its anonymous memory in MiB. */
async function processesOf(limit: MemoryLimit): Promise<{ pid: number; program: string; anonymousMib: number }[]> {
  const described = (await limit.pids()).map(async (pid) => {
    const read = (file: string): Promise<string> => readFile(`/proc/${pid}/${file}`, "utf8").catch(() => "");
    const [, program] = /\/(apiserver|kubelet|node-guard|cli)\.js\0/.exec(await read("cmdline")) ?? [];
    const anonymousKib = Number(/^RssAnon:\s+(\d+)/m.exec(await read("status"))?.[1]);
    return program === undefined ? [] : [{ pid, program, anonymousMib: Math.round(anonymousKib / 1024) }];
  });
  return (await Promise.all(described)).flat();
}

/**
 * The lab's machines share the cores without a CPU controller, so each starting container gets as much as a whole server.
 * The controller manager would then lose its Lease every minute, and each restart would hide its growth.
 */
async function favourControlPlane(limit: MemoryLimit): Promise<void> {
  for (const { pid, program } of await processesOf(limit))
    if (program === "apiserver" || program === "cli") await writeFile(`/proc/${pid}/autogroup`, "-12");
}

function leadingManager(server: LabHost): Promise<string> {
  return server.kubectl(
    "-n",
    "kube-system",
    "get",
    "lease/kube-controller-manager",
    "-o=jsonpath={.spec.holderIdentity}",
  );
}

t.setTimeout(timeout);
t.test(
  `three servers work within ${limitMib} MiB each`,
  { timeout, skip: withoutSeaweed || needsMemoryLimit() || (await needs(needsLab(), needsKubectl())) },
  async (t) => {
    const lab = await HostLab.of(t);
    const add = (index: number): Promise<LabHost> =>
      lab.addHost(`s${index}`, `192.0.2.1${index}`, { hasLoopDevices: true });
    const servers = [await add(1), await add(2), await add(3)] as const;
    const [s1] = servers;
    const limits = await Promise.all(
      servers.map(({ machine }) => MemoryLimit.of(machine, { units: "triarch-*", limitBytes: limitMib * mib })),
    );
    t.teardown(() => Promise.all(limits.map((limit) => limit.close())));
    const report = async (when: string): Promise<number[]> => {
      const processes = await Promise.all(limits.map(processesOf));
      for (const [i, limit] of limits.entries()) {
        const { anonymousPeakBytes, peakBytes, oomKills } = await limit.usage();
        const each = processes[i]?.map(({ program, anonymousMib }) => `${program} ${anonymousMib}`).join(", ");
        const peaks = `${Math.round(anonymousPeakBytes / mib)} anonymous, ${Math.round(peakBytes / mib)} with the cache`;
        t.comment(`s${i + 1} ${when}, in MiB: ${each}; peak ${peaks}`);
        t.equal(oomKills, 0, `no process of s${i + 1} was killed for memory ${when}`);
      }
      return processes.flat().map(({ pid }) => pid);
    };

    await install(servers, await startBucket(lab.lab));
    await healthy(s1, servers.length);
    await deployVolumes(s1);
    const pids = await report("at the start");
    t.ok(pids.length >= 4 * servers.length, "each limit holds a supervisor, an API server, a kubelet and a guard");
    await Promise.all(limits.map(favourControlPlane));
    const manager = await leadingManager(s1);

    const program = [process.execPath, join(import.meta.dirname, "tenants-program.ts")];
    const args = [s1.machine.disk.path("admin.kubeconfig"), String(minutes)];
    const startMs = performance.now();
    const writeAndReport = async (): Promise<void> => {
      for (let minute = 1; minute < minutes; minute++) {
        await delay(Math.max(0, startMs + minute * 60_000 - performance.now()));
        await writeVolumes(s1, minute);
        if (minute % reportEveryMinutes === 0) await report(`after ${minute} minutes`);
      }
    };
    const [tenants] = await Promise.all([
      runCommand("env", [...lab.lab.router.enter, ...program, ...args], { timeoutMs: timeout, platform }),
      writeAndReport(),
    ]);
    t.comment(`${tenants.trim()} tenants in ${minutes} minutes`);
    t.comment("%s", await s1.triarch("volume", "list"));
    const { volumes } = (await s1.status()) as { volumes?: { oldestAtMs?: number } };
    t.match(volumes, { claimCount: 4, restorableCount: 4 }, "every claim has a saved copy");
    t.ok(Date.now() - (volumes?.oldestAtMs ?? 0) < savedAgeMsMax, "the saves have gone on until the end");
    const running = await report("after the work");
    const ended = pids.filter((pid) => !running.includes(pid));
    t.same(ended, [], "no process has restarted");
    t.equal(await leadingManager(s1), manager, "nor has the leading controller manager, which is a thread");

    await healthy(s1, servers.length);
    const drills = await s1.run(blockWith("drill run point-in-time-restore"));
    t.comment("%s", drills);
    t.match(drills, /^point-in-time-restore: passed$[^]*^machine-loss: passed$/m);
    await healthy(s1, servers.length);
    await report("after the drills");
  },
);
