// The anonymous memory of each process while tenants come and go (test/support/tenants.ts), and after the work.
// By default triarch runs with two hollow nodes. With --only peer it has none, and Kubernetes does the same work next.
//   BENCH_TENANTS       how many in all; 500, or 100 with --only peer
//   BENCH_AT_ONCE       how many at a time, each with ten pods; 10
//   BENCH_REST_MINUTES  the wait after the work; 10, or 0 with --only peer
//   BENCH_CRDS          a folder of YAML files, whose CustomResourceDefinitions are created before the start is measured
import { glob, readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { seededRng, systemClock } from "@triarch/base";
import { kubeClientFromFile, type KubeClient, type KubeObject } from "@triarch/client";
import { parseAllDocuments } from "yaml";
import { systemPlatform as platform } from "@triarch/platform";
import { definitions, runTenants } from "../../test/support/tenants.ts";
import { kubernetesPrograms } from "./controllers/control-planes.ts";
import { progress, short, table } from "./figures.ts";
import { nameWithVersion } from "./peer-programs.ts";
import { anonymousBytes, cpuMs } from "./processes.ts";
import { startKubernetes, startTriarch, type ThreeServers } from "./three-servers.ts";

const settleMs = 60_000;
const sampleMs = 500;
const podsEach = 10;
const podsPerNode = 100;
/** triarch's components have no such limits, and with them Kubernetes would do the work at a fraction of the rate. */
const withoutRateLimits = ["--kube-api-qps=100000", "--kube-api-burst=100000"];
const columns = ["start, MiB", "peak", "end of work", "after rest", "CPU, s"];

interface Work {
  readonly tenants: number;
  readonly atOnce: number;
  readonly restMinutes: number;
  readonly hasNodes: boolean;
}

/** A process or their sum, with a value for each column. */
type Row = readonly [name: string, values: readonly number[]];

export async function benchTenants(options: {
  readonly only: string | undefined;
  readonly checkout: string | undefined;
}): Promise<string> {
  if (options.only !== undefined && options.only !== "peer") throw new Error("--only must be peer");
  const hasNodes = options.only === undefined;
  const work: Work = {
    tenants: sizeFrom("BENCH_TENANTS", hasNodes ? 500 : 100),
    atOnce: sizeFrom("BENCH_AT_ONCE", 10),
    restMinutes: sizeFrom("BENCH_REST_MINUTES", hasNodes ? 10 : 0),
    hasNodes,
  };
  const nodes = hasNodes ? Math.max(2, Math.ceil((work.atOnce * podsEach) / podsPerNode)) : 0;
  const ours = await measure(work, (resources) => startTriarch(resources, [`--workers=${nodes}`], options.checkout));
  const theirs = hasNodes ? [] : await measure(work, (resources) => startKubernetes(resources, withoutRateLimits));
  const rows = [...ours, ...theirs];
  const [ourSums, theirSums] = [ours.at(-1)?.[1] ?? [], theirs.at(-1)?.[1]];
  if (theirSums !== undefined) {
    const peers = await Promise.all(kubernetesPrograms({ withScheduler: true }).map(nameWithVersion));
    progress(`beside ${peers.join(", ")}`);
    rows.push(["ratio", ourSums.map((sum, column) => sum / (theirSums[column] ?? NaN))]);
  }
  return table(
    ["", ...columns],
    rows.map(([name, values]) => [name, ...values.map(short)]),
  );
}

/** @returns a row for each process and, last, their sum */
async function measure(
  { tenants, atOnce, restMinutes, hasNodes }: Work,
  start: (resources: AsyncDisposableStack) => Promise<ThreeServers | undefined>,
): Promise<Row[]> {
  await using resources = new AsyncDisposableStack();
  const servers = await start(resources);
  if (servers === undefined) {
    progress("Kubernetes is not on the PATH: no comparison");
    return [];
  }
  const clientOptions = { clock: systemClock, rng: seededRng(1), userAgent: "bench" };
  const client = await kubeClientFromFile(servers.kubeconfig, clientOptions, { platform });
  resources.defer(() => client.close());
  await createDefinitions(client, process.env["BENCH_CRDS"]);
  await delay(settleMs);

  const pids = [...servers.groups.values()].flat();
  const readAll = async (read: (pid: number) => Promise<number>, unit: number): Promise<number[]> => {
    const values = await Promise.all(pids.map(async (pid) => (await read(pid)) / unit));
    return [...values, values.reduce((sum, value) => sum + value, 0)];
  };
  const readMib = (): Promise<number[]> => readAll(anonymousBytes, 2 ** 20);
  const [atStart, cpuBefore] = [await readMib(), await readAll(cpuMs, 1_000)];
  let peaks = atStart;
  const working = runTenants({
    client,
    prefix: "tenant",
    atOnce,
    podsEach,
    container: { image: "pause:1" },
    awaits: hasNodes ? "readyReplicas" : "replicas",
    continues: (started) => started < tenants,
    onDone: (finished) => {
      if (finished % 50 === 0) progress(`${finished} tenants; peak of the first process ${short(peaks[0] ?? 0)} MiB`);
    },
  });
  for (let isDone = false; !isDone;) {
    isDone = await Promise.race([working.then(() => true), delay(sampleMs, false)]);
    const sample = await readMib();
    peaks = peaks.map((peak, i) => Math.max(peak, sample[i] ?? 0));
  }
  const [atEnd, cpuAfter] = [await readMib(), await readAll(cpuMs, 1_000)];
  progress(`the work is done; resting for ${restMinutes} min`);
  await delay(restMinutes * 60_000);
  const cpuSeconds = cpuAfter.map((seconds, i) => seconds - (cpuBefore[i] ?? 0));
  const figures = [atStart, peaks, atEnd, await readMib(), cpuSeconds];
  const names = [...servers.groups].flatMap(([group, members]) => members.map((_, i) => `  ${group} ${i + 1}`));
  return [...names, "sum"].map((name, i) => [name, figures.map((values) => values[i] ?? NaN)]);
}

async function createDefinitions(client: KubeClient, folder: string | undefined): Promise<void> {
  if (folder === undefined) return;
  let count = 0;
  for await (const file of glob(join(folder, "**/*.{yaml,yml}"))) {
    for (const document of parseAllDocuments(await readFile(file, "utf8"))) {
      const object = document.toJS({ maxAliasCount: -1 }) as KubeObject | null;
      if (object?.kind !== definitions.kind) continue;
      await client.create(definitions, object);
      count += 1;
    }
  }
  if (count === 0) throw new Error(`BENCH_CRDS: no YAML file in ${folder} has a CustomResourceDefinition`);
  progress(`created ${count} definitions`);
}

function sizeFrom(variable: string, fallback: number): number {
  const size = Number(process.env[variable] ?? fallback);
  if (!Number.isInteger(size) || size < 0) throw new Error(`${variable} must be an integer of 0 or more`);
  return size;
}
