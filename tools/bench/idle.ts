// What a control plane costs at rest: three masters without workers, beside three of each Kubernetes component on three
// members of etcd. Both have their default settings, and are measured in the same intervals.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { renderKubeconfig } from "@triarch/client";
import { hasCommand } from "@triarch/machine";
import { Peer } from "./api/peer.ts";
import { kubernetesPrograms } from "./controllers/control-planes.ts";
import { median, progress, short, table } from "./figures.ts";
import { idlePods, startIdleAgent } from "./idle-agent.ts";
import { startInstalledServers } from "./idle-installed.ts";
import { freeBasePort, startMasters } from "./masters.ts";
import type { Outcome } from "./outcome.ts";
import { childrenCpuMs, contextSwitches, cpuMs, proportionalBytes, writtenBytes } from "./processes.ts";

/** Process ids by the name of their row. */
type Groups = ReadonlyMap<string, readonly number[]>;
/** One value for each column. */
type Usage = readonly number[];

const settleMs = 60_000;
/** The kernel writes dirty pages back every 30 s, and counts a page again only after that. */
const roundMs = 30_000;
const columns = [
  { title: "CPU, ms/s", read: async (pid: number) => (await cpuMs(pid)) + (await childrenCpuMs(pid)), perMs: 1_000 },
  { title: "wake-ups/s", read: contextSwitches, perMs: 1_000 },
  { title: "written, MB/min", read: writtenBytes, perMs: 60_000 / 1e6 },
  { title: "PSS, MiB", read: async (pid: number) => (await proportionalBytes(pid)) / 2 ** 20, perMs: undefined },
] as const;

export async function benchIdle(options: {
  readonly rounds: number;
  readonly only: string | undefined;
}): Promise<Outcome> {
  const { rounds, only } = options;
  await using resources = new AsyncDisposableStack();
  const sides = await startSides(resources, only);
  const groups = new Map(
    Object.entries(sides).flatMap(([side, parts]) => {
      const named = [...parts].map(([name, pids]) => [`  ${name}`, pids] as const);
      return parts.size === 0 ? [] : [[side, [...parts.values()].flat()] as const, ...named];
    }),
  );
  progress(`waiting ${settleMs / 1_000} s for the start-up work to end`);
  await delay(settleMs);
  const measured: Usage[][] = [];
  for (let round = 0; round < rounds; round++) measured.push(await Promise.all([...groups.values()].map(measure)));
  const names = [...groups.keys()];
  const valuesOf = (name: string, column: number): number[] =>
    measured.flatMap((usages) => usages[names.indexOf(name)]?.[column] ?? []);
  const measures = names.flatMap((name) =>
    columns.map(({ title }, column) => ({
      name: `${name.trim()}: ${title}`,
      ours: valuesOf(name, column),
      peer: name === "triarch" ? valuesOf("Kubernetes", column) : [],
    })),
  );
  const medians = new Map(names.map((name) => [name, columns.map((_, column) => median(valuesOf(name, column)))]));
  const [ours, theirs] = [medians.get("triarch"), medians.get("Kubernetes")];
  if (ours && theirs)
    medians.set(
      "ratio",
      ours.map((value, i) => value / (theirs[i] ?? NaN)),
    );
  const text = table(
    ["", ...columns.map(({ title }) => title)],
    [...medians].map(([name, usage]) => [name, ...usage.map(short)]),
  );
  return { text, measures, peers: groups.has("Kubernetes") ? kubernetesPrograms({ withScheduler: true }) : [] };
}

async function startSides(resources: AsyncDisposableStack, only: string | undefined): Promise<Record<string, Groups>> {
  if (only === "agent") return { [`agent with ${idlePods} pods`]: await startIdleAgent(resources) };
  if (only === "installed") return { "installed servers": await startInstalledServers(resources) };
  if (only !== undefined) throw new Error("--only must be agent or installed");
  return { triarch: await startTriarch(resources), Kubernetes: await startKubernetes(resources) };
}

/** Counters become rates over one round. */
async function measure(pids: readonly number[]): Promise<Usage> {
  const readAll = (): Promise<Usage> =>
    Promise.all(
      columns.map(async ({ read }) => (await Promise.all(pids.map(read))).reduce((sum, value) => sum + value, 0)),
    );
  const [before, startMs] = [await readAll(), performance.now()];
  await delay(roundMs);
  const [after, elapsedMs] = [await readAll(), performance.now() - startMs];
  return columns.map(({ perMs }, i) => {
    const [first = NaN, last = NaN] = [before[i], after[i]];
    return perMs === undefined ? last : ((last - first) * perMs) / elapsedMs;
  });
}

async function startTriarch(resources: AsyncDisposableStack): Promise<Groups> {
  const masters = resources.adopt(await startMasters(await freeBasePort([24_100, 24_400])), (started) =>
    started.close(),
  );
  const processes = [...(await masters.processes())];
  const named = (pattern: RegExp): number[] => processes.filter(([name]) => pattern.test(name)).map(([, pid]) => pid);
  return new Map([
    ["masters", named(/^m\d/)],
    ["schedulers", named(/^scheduler/)],
    ["controller managers", named(/^controller-manager/)],
    ["supervisor", [await masters.supervisorPid()]],
  ]);
}

/** Empty unless the Kubernetes programs and etcd are on the PATH. */
async function startKubernetes(resources: AsyncDisposableStack): Promise<Groups> {
  const folder = resources.use(await mkdtempDisposable(join(tmpdir(), "triarch-bench-")));
  const peer = (await hasCommand("kube-scheduler")) ? await Peer.start(folder.path, "peer") : undefined;
  if (peer === undefined) return new Map();
  resources.defer(() => peer.close());
  const { servers } = peer.access;
  const groups = new Map([
    ["kube-apiserver", peer.pids.slice(0, servers.length)],
    ["etcd", peer.pids.slice(servers.length)],
  ]);
  for (const [i, server] of servers.entries()) {
    const kubeconfig = join(folder.path, `kubeconfig-${i}`);
    await writeFile(kubeconfig, renderKubeconfig({ cluster: "peer", user: "admin" }, server, peer.access));
    for (const program of ["kube-scheduler", "kube-controller-manager"]) {
      const child = spawn(program, [`--kubeconfig=${kubeconfig}`, "--secure-port=0"], { stdio: "ignore" });
      await once(child, "spawn");
      const closed = once(child, "close");
      resources.defer(async () => {
        child.kill("SIGKILL");
        await closed;
      });
      groups.set(program, [...(groups.get(program) ?? []), child.pid ?? 0]);
    }
  }
  return groups;
}
