// Runs the workloads on two clusters side by side.
import { readFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { ApiFixture } from "../api/fixture.ts";
import { progress } from "../figures.ts";
import { startInstalledServers } from "../idle-installed.ts";
import { freeBasePort } from "../servers.ts";
import { namespace, requestLoads, type Client, type RequestLoad } from "./requests.ts";
import { startMeter, type Work } from "./work-meter.ts";

const settleMs = 60_000;
/** Until then, a server may save its compiled code. A checkout that has run less often saves more. */
const codeCacheMs = 25_000;
const restMs = 60_000;
/** The sides wait for each other after each slice, so that neither has the machine to itself. */
const slices = { warmUp: 12, measured: 20 };
const servers = ["m1", "m2", "m3"];
const readyPollMs = 250;
const readyPollsMax = 480;

/** The checkout's, and the baseline's. */
type Pair<T> = readonly [T, T];
type Pids = () => Promise<readonly number[]>;

export interface Setup {
  readonly checkouts: Pair<string>;
  readonly workloads: readonly string[];
  readonly rounds: number;
  /** The checkout serves this share of requests in addition, uncounted. It shows what loss the benchmark detects. */
  readonly plantedPercent: number;
  readonly countsInstructions: boolean;
}

export interface Round {
  readonly workload: string;
  readonly work: Pair<Work>;
}

export async function* installedRestRounds(setup: Setup): AsyncGenerator<Round> {
  if (!setup.workloads.includes("installed-rest")) return;
  await using resources = new AsyncDisposableStack();
  const sides = await both(setup.checkouts, async (checkout): Promise<Pids> => {
    const groups = await startInstalledServers(resources, checkout);
    return async () => [...groups.values()].flat();
  });
  yield* restRounds("installed-rest", sides, setup);
}

export async function* localRounds(setup: Setup): AsyncGenerator<Round> {
  const { workloads, rounds } = setup;
  if (workloads.every((name) => name === "installed-rest")) return;
  await using resources = new AsyncDisposableStack();
  const fixtures = await both(setup.checkouts, async (checkout, side) => {
    const basePort = await freeBasePort([23_100, 23_300].map((port) => port + 100 * side));
    const fixture = resources.adopt(await ApiFixture.start(basePort, checkout), (started) => started.close());
    await fixture.makeNamespace(namespace);
    return fixture;
  });
  const pids = [pidsOf(fixtures[0]), pidsOf(fixtures[1])] as const;
  if (workloads.includes("rest")) yield* restRounds("rest", pids, setup);
  const loads = Object.entries(requestLoads).filter(([name]) => workloads.includes(name));
  if (loads.length === 0 && !workloads.includes("start")) return;
  await both(fixtures, async (fixture) => {
    await fixture.leaveServersAlone();
    for (const [, load] of loads) await load.fill?.(fixture);
  });
  await confineToOneCore([process.pid, ...(await both(fixtures, ({ cluster }) => cluster.supervisorPid()))]);
  for (let round = 0; round < rounds; round++) {
    // Two runs of one program differ in what V8 compiles. Each round has new processes, so the interval includes that.
    await both(fixtures, ({ cluster }) => Promise.all(servers.map((name) => cluster.order("stop", name))));
    const start = await metered(pids, setup, servers.length, () => both(fixtures, startServers));
    if (workloads.includes("start")) yield { workload: "start", work: start };
    if (loads.length > 0) await delay(codeCacheMs);
    // A server builds these once, 30 s after its start, which would count for whatever workload runs then.
    await both(fixtures, (fixture) =>
      Promise.all(servers.map((_, server) => fixture.until("/openapi/v3", 200, server))),
    );
    for (const [workload, load] of loads) yield { workload, work: await requestRound(fixtures, load, setup) };
  }
}

/**
 * Their later children inherit it. When the kernel is free to place the threads on two cores, a round's ratio varies
 * several times as much.
 */
async function confineToOneCore(pids: readonly number[]): Promise<void> {
  const [, core = "0"] = /^Cpus_allowed_list:\s*(\d+)/m.exec(await readFile("/proc/self/status", "utf8")) ?? [];
  for (const pid of pids)
    await runCommand("taskset", ["--all-tasks", "--cpu-list", "--pid", core, String(pid)], { platform });
}

async function* restRounds(workload: string, pids: Pair<Pids>, setup: Setup): AsyncGenerator<Round> {
  progress(`waiting ${settleMs / 1_000} s for the start-up work to end`);
  await delay(settleMs);
  const roundMs = restMs / setup.rounds;
  for (let round = 0; round < setup.rounds; round++)
    yield { workload, work: await metered(pids, setup, roundMs / 1_000, () => delay(roundMs)) };
}

async function requestRound(fixtures: Pair<ApiFixture>, load: RequestLoad, setup: Setup): Promise<Pair<Work>> {
  using connections = new DisposableStack();
  const clients = await both(fixtures, (fixture) => load.connect(fixture, connections));
  const perSlice = [load.perSlice * (1 + setup.plantedPercent / 100), load.perSlice] as const;
  const run = async (count: number): Promise<void> => {
    for (let slice = 0; slice < count; slice++) {
      const share = (side: 0 | 1): number =>
        Math.round(perSlice[side] * (slice + 1)) - Math.round(perSlice[side] * slice);
      const order = slice % 2 === 0 ? ([0, 1] as const) : ([1, 0] as const);
      await both(order, (side) => send(clients[side], share(side)));
    }
  };
  await run(slices.warmUp);
  const pids = [() => fixtures[0].serverPids(), () => fixtures[1].serverPids()] as const;
  return await metered(pids, setup, slices.measured * load.perSlice, () => run(slices.measured));
}

async function send(clients: readonly Client[], requests: number): Promise<void> {
  let sent = 0;
  await Promise.all(
    clients.map(async (client) => {
      while (sent++ < requests) await client();
    }),
  );
}

async function startServers(fixture: ApiFixture): Promise<void> {
  await Promise.all(servers.map((name) => fixture.cluster.order("start", name)));
  for (const [server, name] of servers.entries()) {
    for (let polls = 0; !(await fixture.isReady(server)); polls++) {
      if (polls === readyPollsMax) throw new Error(`${name} of ${fixture.cluster.dataDir} did not get ready`);
      await delay(readyPollMs);
    }
  }
}

function pidsOf({ cluster }: ApiFixture): Pids {
  return async () => [await cluster.supervisorPid(), ...(await cluster.processes()).values()];
}

async function metered(
  pids: Pair<Pids>,
  setup: Setup,
  operations: number,
  run: () => Promise<unknown>,
): Promise<Pair<Work>> {
  const meters = await both(pids, (side) => startMeter(side, setup));
  await run();
  return both(meters, (stop) => stop(operations));
}

/** It waits for both even if one fails, so that whatever the other has started is cleaned up. */
async function both<T, R>(pair: Pair<T>, run: (item: T, side: 0 | 1) => Promise<R>): Promise<Pair<R>> {
  const results = [run(pair[0], 0), run(pair[1], 1)] as const;
  await Promise.allSettled(results);
  return Promise.all(results);
}
