// The loads of etcd's `benchmark`, and the maintenance that etcdctl does, on three members.
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import type { BenchCluster } from "../etcd/clusters.ts";
import type { Operation, Scale, Side } from "./operation.ts";

export interface StoreSide extends Side {
  readonly cluster: Pick<BenchCluster, "urls" | "files">;
  readonly folder: string;
}

const timeoutMs = 300_000;
const rangeKeys = 50;

function connectionFlags({ urls, files }: StoreSide["cluster"], endpoints = urls): string[] {
  return [`--endpoints=${endpoints.join()}`, `--cacert=${files.ca}`, `--cert=${files.cert}`, `--key=${files.key}`];
}

async function benchmark({ cluster }: StoreSide, command: string): Promise<void> {
  const args = [...command.split(" "), ...connectionFlags(cluster)];
  const report = await runCommand("benchmark", args, { timeoutMs, platform });
  if (report.includes("Error distribution")) throw new Error(`benchmark ${command} failed:\n${report}`);
}

function etcdctl({ cluster }: StoreSide, command: string, input?: string): Promise<string> {
  const args = [...connectionFlags(cluster, cluster.urls.slice(0, 1)), "--command-timeout=60s", ...command.split(" ")];
  return runCommand("etcdctl", args, { timeoutMs, platform, ...(input !== undefined && { input }) });
}

function load(name: string, commandOf: (scale: Scale) => string): Operation<StoreSide> {
  return { name: `store: ${name}`, prepare: (side) => () => benchmark(side, commandOf(side.scale)) };
}

const clients = (count: number): string => `--clients=${count} --conns=${Math.min(count, 8)}`;
const keys = "--key-space-size=100000";

/** The keys that the ranges read. */
export async function fillStore(side: StoreSide): Promise<void> {
  for (let batch = 0; batch < side.scale; batch++) {
    const puts = Array.from({ length: rangeKeys }, (_, index) => `put range/${batch}/${index} ${"x".repeat(1_000)}\n`);
    await etcdctl(side, "txn", `\n${puts.join("")}\n\n`);
  }
}

export const storeOperations: readonly Operation<StoreSide>[] = [
  load("get", (scale) => `range range/0/0 --total=${1_000 + 200 * scale} ${clients(scale ** 2)}`),
  load("serializable get", (scale) => `range range/0/0 --consistency=s --total=3000 ${clients(scale ** 2)}`),
  load("range", (scale) => `range range/ --prefix --total=${2_000 / scale} ${clients(4)}`),
  load("range of keys", (scale) => `range range/ --prefix --keys-only --total=${2_000 / scale} ${clients(4)}`),
  load("count", () => `range range/ --prefix --count-only --total=2000 ${clients(4)}`),
  load("put, one client", (scale) => `put ${keys} --val-size=${256 * scale} --total=500`),
  load("put, many clients", (scale) => `put ${keys} --val-size=256 --total=3000 ${clients(10 * scale)}`),
  load("put of a large value", (scale) => `put --val-size=${100_000 * scale} --total=${200 / scale} ${clients(4)}`),
  load(
    "transaction of puts",
    (scale) => `txn-put ${keys} --txn-ops=${4 * scale} --total=${2_000 / scale} ${clients(8)}`,
  ),
  load(
    "mixed transactions",
    (scale) => `txn-mixed range/ --end-key=range0 --limit=${10 * scale} --total=1000 ${clients(8)}`,
  ),
  load("stm", (scale) => `stm --keys=1000 --keys-per-txn=${scale} --total=${500 / scale} ${clients(8)}`),
  load("watchers", (scale) => `watch --streams=10 --watch-per-stream=${10 * scale} --put-total=100 ${clients(4)}`),
  load("watchers that catch up", (scale) => `watch-get --watchers=${200 * scale}`),
  load("lease keep-alive", (scale) => `lease-keepalive --total=3000 ${clients(scale ** 2)}`),
  { name: "store: snapshot", prepare: (side) => () => etcdctl(side, `snapshot save ${side.folder}/snapshot`) },
  {
    name: "store: compaction",
    prepare: async (side) => {
      await benchmark(side, `txn-put --key-space-size=1000 --txn-ops=50 --val-size=256 --total=${20 * side.scale}`);
      const { header } = JSON.parse(await etcdctl(side, "get key -w json")) as { header: { revision: number } };
      return () => etcdctl(side, `compact --physical ${header.revision}`);
    },
  },
  { name: "store: defragmentation", prepare: (side) => () => etcdctl(side, "defrag") },
];
