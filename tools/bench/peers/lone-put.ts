// The latency of one client's puts, from etcd's `benchmark`, at the leader and at a follower. This checkout, another one
// and etcd take turns in one run. The member that the client happens to reach matters more than most changes.
import { mkdir, mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { assertDefined } from "@triarch/base";
import { StatusRequest, StatusResponse } from "@triarch/etcd-proto";
import { BenchCluster } from "../etcd/clusters.ts";
import { median, range, short, table } from "../figures.ts";
import { warmUp } from "./comparison.ts";
import { put, runBenchmark } from "./store-rows.ts";

const basePort = 23_600;
const putsPerRound = 1_000;

type Role = "leader" | "follower";

export async function benchLonePut(options: {
  readonly rounds: number;
  readonly baseline: string | undefined;
}): Promise<string> {
  await using resources = new AsyncDisposableStack();
  const clusters = await startClusters(resources, options.baseline);
  const latencyMs = async (cluster: BenchCluster, role: Role): Promise<number> => {
    const target = { urls: [await urlOf(cluster, role)], files: cluster.files };
    return 1_000 / (await runBenchmark(target, put, 1, putsPerRound)).perSecond;
  };
  const cases = [...clusters].flatMap(([name, cluster]) =>
    (["leader", "follower"] as const).map((role) => ({ name, cluster, role, latenciesMs: [] as number[] })),
  );
  for (const { cluster, role } of cases) await warmUp(() => latencyMs(cluster, role));
  for (let round = 0; round < options.rounds; round++)
    for (const { cluster, role, latenciesMs } of cases) latenciesMs.push(await latencyMs(cluster, role));
  const rows = cases.map(({ name, role, latenciesMs }) => {
    const ours = cases.find((other) => other.role === role)?.latenciesMs ?? [];
    const ratios = latenciesMs.map((latency, round) => (ours[round] ?? NaN) / latency);
    return [`${name}, ${role}`, short(median(latenciesMs)), short(median(ratios)), range(ratios)];
  });
  return table(["", "ms per put", "this checkout's, divided by it", "range"], rows);
}

async function startClusters(
  resources: AsyncDisposableStack,
  baseline: string | undefined,
): Promise<ReadonlyMap<string, BenchCluster>> {
  const { path } = resources.use(await mkdtempDisposable(join(tmpdir(), "triarch-bench-")));
  const clusters = new Map<string, BenchCluster>();
  const add = async (name: string, start: (dir: string, port: number) => Promise<BenchCluster | undefined>) => {
    await mkdir(join(path, name));
    const cluster = await start(join(path, name), basePort + 100 * clusters.size);
    if (cluster === undefined) throw new Error("etcd is not on the PATH; `build-peers` builds it");
    resources.defer(() => cluster.stop());
    clusters.set(name, cluster);
  };
  await add("checkout", (dir, port) => BenchCluster.ours(dir, port));
  if (baseline !== undefined) {
    const module = pathToFileURL(resolve(baseline, "tools/bench/etcd/clusters.ts"));
    const theirs = (await import(module.href)) as { BenchCluster: typeof BenchCluster };
    await add("baseline", (dir, port) => theirs.BenchCluster.ours(dir, port));
  }
  await add("etcd", (dir, port) => BenchCluster.etcd(dir, port));
  return clusters;
}

async function urlOf(cluster: BenchCluster, role: Role): Promise<string> {
  const connections = await cluster.connections(cluster.urls.length);
  const roles = connections.map(async (connection): Promise<Role> => {
    const response = connection.unary("/etcdserverpb.Maintenance/Status", StatusRequest.encode({}));
    const { header, leader } = StatusResponse.decode(await response.finally(() => connection.close()));
    return header?.memberId === leader ? "leader" : "follower";
  });
  return assertDefined(cluster.urls[(await Promise.all(roles)).indexOf(role)], `the cluster has a ${role}`);
}
