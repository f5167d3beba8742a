// Both stores get their leader at one site, take writes at every site, and then lose that site at the same moment.
import { setTimeout as delay } from "node:timers/promises";
import { assert, retry, systemTimers } from "@triarch/base";
import { MoveLeaderRequest, PutRequest, StatusRequest, StatusResponse } from "@triarch/etcd-proto";
import type { LabSite } from "@triarch/lab";
import { siteNames } from "../../../test/lab/three-sites.ts";
import type { BenchCluster } from "../etcd/clusters.ts";
import type { LoadConnection } from "../etcd/grpc-load.ts";

export interface Sample {
  /** By the site of the client. */
  readonly latenciesMs: Readonly<Record<string, readonly number[]>>;
  /** The longest time in which no write was acknowledged at either of the other sites. */
  readonly gapMs: number;
}

export interface Trial {
  readonly leader: string;
  readonly ours: Sample;
  readonly peer: Sample;
}

interface TrialOptions {
  readonly ours: BenchCluster;
  readonly peer: BenchCluster;
  readonly leader: (typeof siteNames)[number];
  /** The leader's. */
  readonly site: LabSite;
  readonly writeMs: number;
}

const put = PutRequest.encode({ key: Buffer.from("key"), value: Buffer.alloc(256) });
/** After a change of the leader, and after a site has returned. */
const settleMs = 3_000;
/** During a loss, a write does not wait for the previous one, which may have gone to the lost leader. */
const writeIntervalMs = 20;
const [beforeLossMs, afterLossMs] = [500, 5_500];
const warmUpLoad = { clients: 30, forMs: 8_000 };
const leaderMove = { attemptsMax: 60, pauseMs: 500, isTransient: () => true };

/** triarch is slower until V8 has compiled its code, which takes more writes than a lone client makes at this distance. */
export async function warmUp(cluster: BenchCluster): Promise<void> {
  const connections = await cluster.connections(siteNames.length);
  await Promise.all(Array.from({ length: warmUpLoad.clients }, () => writeAtEachSite(connections, warmUpLoad.forMs)));
  await Promise.all(connections.map((connection) => connection.close()));
}

export async function runTrial({ ours, peer, leader, site, writeMs }: TrialOptions): Promise<Trial> {
  const index = siteNames.indexOf(leader);
  const sides = await Promise.all([ours, peer].map((cluster) => cluster.connections(siteNames.length)));
  const onBoth = <T>(run: (connections: LoadConnection[]) => Promise<T>): Promise<T[]> => Promise.all(sides.map(run));
  await onBoth((connections) => retry(() => moveLeader(connections, index), leaderMove, systemTimers));
  await delay(settleMs);
  const latencies = await onBoth((connections) => writeAtEachSite(connections, writeMs));
  await onBoth(async (connections) => assert((await leaderIn(connections)).index === index, "the leader has stayed"));
  const [gapsMs] = await Promise.all([
    onBoth((connections) => longestGap(connections.toSpliced(index, 1), beforeLossMs + afterLossMs)),
    delay(beforeLossMs).then(() => site.cutOff()),
  ]);
  await onBoth((connections) => Promise.all(connections.map((connection) => connection.close())));
  await site.reconnect();
  await delay(settleMs);
  const sampleOf = (side: number): Sample => ({ latenciesMs: latencies[side] ?? {}, gapMs: gapsMs[side] ?? 0 });
  return { leader, ours: sampleOf(0), peer: sampleOf(1) };
}

/** @returns the index of the leader, or -1 unless all members agree, and their ids */
async function leaderIn(connections: readonly LoadConnection[]): Promise<{ index: number; ids: bigint[] }> {
  const statuses = await Promise.all(
    connections.map(async (connection) =>
      StatusResponse.decode(await connection.unary("/etcdserverpb.Maintenance/Status", StatusRequest.encode({}))),
    ),
  );
  const ids = statuses.map(({ header }) => header?.memberId ?? 0n);
  return { index: ids.findIndex((id) => statuses.every(({ leader }) => leader === id)), ids };
}

/** @throws until the leader is there */
async function moveLeader(connections: readonly LoadConnection[], target: number): Promise<void> {
  const { index, ids } = await leaderIn(connections);
  if (index === target) return;
  const request = MoveLeaderRequest.encode({ targetId: ids[target] ?? 0n });
  await connections[index]?.unary("/etcdserverpb.Maintenance/MoveLeader", request);
  throw new Error(`the leader is not at ${siteNames[target]}`);
}

/** One client at each site, which waits for each of its writes. */
async function writeAtEachSite(connections: readonly LoadConnection[], forMs: number): Promise<Sample["latenciesMs"]> {
  const untilMs = performance.now() + forMs;
  const write = async (connection: LoadConnection, index: number): Promise<[string, number[]]> => {
    const latenciesMs: number[] = [];
    for (let sentMs = performance.now(); sentMs < untilMs; sentMs = performance.now()) {
      await connection.unary("/etcdserverpb.KV/Put", put);
      latenciesMs.push(performance.now() - sentMs);
    }
    return [siteNames[index] ?? "", latenciesMs];
  };
  return Object.fromEntries(await Promise.all(connections.map(write)));
}

async function longestGap(connections: readonly LoadConnection[], forMs: number): Promise<number> {
  let acknowledgedAtMs: number | undefined;
  let longestMs = 0;
  const mark = (): void => {
    const nowMs = performance.now();
    longestMs = Math.max(longestMs, nowMs - (acknowledgedAtMs ?? nowMs));
    acknowledgedAtMs = nowMs;
  };
  for (const untilMs = performance.now() + forMs; performance.now() < untilMs; await delay(writeIntervalMs))
    for (const connection of connections) connection.unary("/etcdserverpb.KV/Put", put).then(mark, () => undefined);
  assert(acknowledgedAtMs !== undefined, "a write was acknowledged");
  mark();
  return longestMs;
}
