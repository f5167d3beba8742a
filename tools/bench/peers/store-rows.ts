// Three store members beside three of etcd, loaded by etcd's `benchmark`.
import { utf8 } from "@triarch/base";
import { PutRequest } from "@triarch/etcd-proto";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { BenchCluster } from "../etcd/clusters.ts";
import { compare, warmUp, type Comparison, type ComparisonOptions, type LoadResult } from "./comparison.ts";
import { startBareServers } from "./floors.ts";

const basePort = 23_600;
const connectionsMax = 16;
export const put = ["put", "--key-size", "8", "--val-size", "256", "--key-space-size", "1000000"];
const readKey = "key";
const read = ["range", readKey, "--consistency", "l"];

/** `perSecond` only sets the number of requests in a round. */
const cases = [
  { name: "linearizable read, 64 clients", command: read, clients: 64, perSecond: 10_000 },
  { name: "put 256 B, 256 clients", command: put, clients: 256, perSecond: 8_000 },
  { name: "put 256 B, 64 clients", command: put, clients: 64, perSecond: 6_000 },
  { name: "put 256 B, 1 client", command: put, clients: 1, perSecond: 800 },
];

export async function storeRows(dir: string, { rounds, seconds }: ComparisonOptions): Promise<Comparison[]> {
  await using resources = new AsyncDisposableStack();
  const ours = resources.adopt(await BenchCluster.ours(dir, basePort), (cluster) => cluster.stop());
  const peer = await BenchCluster.etcd(dir, basePort + 100);
  if (peer === undefined) throw new Error("etcd is not on the PATH");
  resources.defer(() => peer.stop());
  for (const cluster of [ours, peer]) await putReadKey(cluster);
  const rows: Comparison[] = [];
  for (const { name, command, clients, perSecond } of cases) {
    const run = (target: Target): Promise<LoadResult> => runBenchmark(target, command, clients, perSecond * seconds);
    const side = (cluster: BenchCluster) => ({ pids: cluster.pids, run: () => run(cluster) });
    const row = await compare(name, side(ours), side(peer), rounds);
    if (command !== read) {
      rows.push(row);
      continue;
    }
    await using bare = await startBareServers("grpc", ours.files);
    const target = { urls: bare.urls, files: ours.files };
    await warmUp(() => run(target));
    rows.push({ ...row, floor: (await run(target)).perSecond });
  }
  return rows;
}

async function putReadKey(cluster: BenchCluster): Promise<void> {
  const request = PutRequest.encode({ key: utf8(readKey), value: new Uint8Array(256) });
  for (const connection of await cluster.connections(1)) {
    await connection.unary("/etcdserverpb.KV/Put", request).finally(() => connection.close());
  }
}

type Target = Pick<BenchCluster, "urls" | "files">;

export async function runBenchmark(
  { urls, files }: Target,
  command: readonly string[],
  clients: number,
  requests: number,
): Promise<LoadResult> {
  const flags = {
    endpoints: urls.join(),
    cacert: files.ca,
    cert: files.cert,
    key: files.key,
    conns: Math.min(clients, connectionsMax),
    clients,
    total: requests,
  };
  const args = [...command, ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`)];
  const report = await runCommand("benchmark", args, { timeoutMs: 300_000, platform });
  const perSecond = Number(/Requests\/sec:\s+([\d.]+)/.exec(report)?.[1]);
  if (report.includes("Error distribution") || !(perSecond > 0)) throw new Error(`benchmark failed:\n${report}`);
  return { requests, perSecond };
}
