// What a control plane costs at rest: three servers without workers, beside three of each Kubernetes component on three
// members of etcd. Both have their default settings, and are measured in the same intervals.
import { setTimeout as delay } from "node:timers/promises";
import { kubernetesPrograms } from "./controllers/control-planes.ts";
import { median, progress, short, table } from "./figures.ts";
import { startInstalledServers } from "./idle-installed.ts";
import type { Outcome } from "./outcome.ts";
import { childrenCpuMs, contextSwitches, cpuMs, proportionalBytes, writtenBytes } from "./processes.ts";
import { startKubernetes, startTriarch, type Groups } from "./three-servers.ts";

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
  if (only === "installed") return { "installed servers": await startInstalledServers(resources) };
  if (only !== undefined) throw new Error("--only must be installed");
  const [ours, theirs] = [await startTriarch(resources), await startKubernetes(resources)];
  return { triarch: ours.groups, Kubernetes: theirs?.groups ?? new Map() };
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
