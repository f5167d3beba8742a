// API and store throughput beside another checkout. Two clusters get the same load in alternating rounds.
// The one that is not measured is suspended. Otherwise each side would pay for the other's work at rest, and a change
// that saves such work would look like a regression.
import { setTimeout as delay } from "node:timers/promises";
import { ApiFixture, type CpuUse } from "./api/fixture.ts";
import { fillFor, loopCases, orderOf, ratePerSecond } from "./api/loops.ts";
import { LoadConnection } from "./etcd/grpc-load.ts";
import { loads } from "./etcd/loads.ts";
import { median, medianInterval, progress, short, table } from "./figures.ts";
import { closedLoop } from "./load.ts";
import { freeBasePort } from "./masters.ts";

const clients = 64;
const connectionsPerMember = 5;
/** On two cores, V8 spends a fifth of the CPU on compiling for the first ten seconds or more of a new load. */
const warmUpMs = 20_000;
/** A cluster that has just been resumed may elect a leader, and fail the writes in flight. */
const settleMs = 1_500;

/** Applies a load for this long, and returns requests per second. */
type Run = (durationMs: number) => Promise<number>;

interface Case {
  readonly name: string;
  readonly prepare: (fixture: ApiFixture, resources: AsyncDisposableStack) => Promise<Run>;
}

const apiCases = loopCases
  .filter(({ connections }) => connections === clients)
  .map((loop): Case => ({
    name: loop.what,
    async prepare(fixture) {
      await fillFor(fixture, loop);
      // The creates that follow must not repeat those names.
      fixture.claimNumbers(loop.held ?? 0);
      return async (durationMs) =>
        ratePerSecond(await fixture.load.run(orderOf(fixture, loop, { round: 0, durationMs })));
    },
  }));

const storeCases = loads
  .filter(({ name }) => /^(put|linearizable)/.test(name))
  .map((load): Case => ({
    name: `store: ${load.name}, ${clients} clients`,
    async prepare({ cluster: { etcdUrls, etcdTls } }, resources) {
      const connections = etcdUrls.flatMap((url) =>
        Array.from({ length: connectionsPerMember }, () => new LoadConnection(url, etcdTls)),
      );
      for (const connection of connections) resources.defer(() => connection.close());
      await Promise.all(connections.map((connection) => connection.ready()));
      const operation = await load.prepare(connections);
      return async (durationMs) => (await closedLoop(clients, durationMs, operation)).perSecond;
    },
  }));

interface Options {
  readonly rounds: number;
  readonly seconds: number;
  readonly only: string | undefined;
  readonly json: boolean;
  readonly baseline: string | undefined;
}

/** One round on one cluster. CPU is in microseconds per request, summed over the servers. */
interface Sample {
  readonly perSecond: number;
  readonly apiCpuUs: number;
  readonly storeCpuUs: number;
  readonly otherCpuUs: number;
}

type Measure = (durationMs: number) => Promise<Sample>;

interface Round {
  readonly current: Sample;
  readonly baseline: Sample;
}

export async function benchRegression(options: Options): Promise<string> {
  if (options.baseline === undefined) throw new Error("pass --baseline DIR, a checkout in which `npm ci` has run");
  await using resources = new AsyncDisposableStack();
  const ours = await startFixture(resources, undefined);
  const theirs = await startFixture(resources, options.baseline);
  const rows: Row[] = [];
  // Reads come first, while both stores are small.
  const cases = [...storeCases.toReversed(), ...apiCases.toReversed()];
  for (const { name, prepare } of cases.filter((entry) => entry.name.includes(options.only ?? ""))) {
    const runOurs = await prepare(ours, resources);
    const runTheirs = await prepare(theirs, resources);
    await runOurs(warmUpMs);
    await runTheirs(warmUpMs);
    const current = suspending(theirs, withCpu(ours, runOurs));
    const baseline = suspending(ours, withCpu(theirs, runTheirs));
    const rounds = await alternate({ current, baseline }, options);
    progress(`${name}: ${rounds.map(ratioOf).map(short).join(" ")}`);
    rows.push(rowOf(name, rounds));
  }
  if (options.json) return JSON.stringify(rows);
  const head = ["", "this checkout, /s", "baseline, /s", "ratio", "95 % interval"];
  return table([...head, "CPU us: API, store, other threads", "baseline"], rows.map(cellsOf));
}

interface Row {
  readonly name: string;
  readonly current: number;
  readonly baseline: number;
  /** The median of the rounds' ratios. */
  readonly ratio: number;
  readonly ratioInterval: readonly [number, number] | undefined;
  readonly currentCpuUs: readonly number[];
  readonly baselineCpuUs: readonly number[];
}

const ratioOf = ({ current, baseline }: Round): number => current.perSecond / baseline.perSecond;

function rowOf(name: string, rounds: readonly Round[]): Row {
  const medianOf = (side: keyof Round, figure: keyof Sample): number =>
    median(rounds.map((round) => round[side][figure]));
  const cpuFigures = ["apiCpuUs", "storeCpuUs", "otherCpuUs"] as const;
  const ratios = rounds.map(ratioOf);
  return {
    name,
    current: medianOf("current", "perSecond"),
    baseline: medianOf("baseline", "perSecond"),
    ratio: median(ratios),
    ratioInterval: medianInterval(ratios),
    currentCpuUs: cpuFigures.map((figure) => medianOf("current", figure)),
    baselineCpuUs: cpuFigures.map((figure) => medianOf("baseline", figure)),
  };
}

function cellsOf(row: Row): string[] {
  return [
    row.name,
    short(row.current),
    short(row.baseline),
    short(row.ratio),
    row.ratioInterval?.map(short).join(" to ") ?? "too few rounds",
    row.currentCpuUs.map(short).join(", "),
    row.baselineCpuUs.map(short).join(", "),
  ];
}

function withCpu(fixture: ApiFixture, run: Run): Measure {
  return async (durationMs) => {
    const before = await fixture.cpuUse();
    const perSecond = await run(durationMs);
    const after = await fixture.cpuUse();
    const requests = (perSecond * durationMs) / 1_000;
    const perRequestUs = (part: keyof CpuUse): number => ((after[part] - before[part]) * 1_000) / requests;
    return {
      perSecond,
      apiCpuUs: perRequestUs("api"),
      storeCpuUs: perRequestUs("store"),
      otherCpuUs: perRequestUs("rest"),
    };
  };
}

function suspending(other: ApiFixture, measure: Measure): Measure {
  return async (durationMs) => {
    const pids = [await other.cluster.supervisorPid(), ...(await other.masterPids())];
    using suspended = new DisposableStack();
    for (const pid of pids) {
      process.kill(pid, "SIGSTOP");
      suspended.defer(() => process.kill(pid, "SIGCONT"));
    }
    await delay(settleMs);
    return await measure(durationMs);
  };
}

async function startFixture(resources: AsyncDisposableStack, checkout: string | undefined): Promise<ApiFixture> {
  const fixture = await ApiFixture.start(await freeBasePort([23_100, 23_200, 23_300, 23_400]), checkout);
  resources.defer(() => fixture.close());
  for (const namespace of new Set(loopCases.map((loop) => loop.namespace))) await fixture.makeNamespace(namespace);
  await fixture.leaveMastersAlone();
  return fixture;
}

async function alternate(sides: Record<keyof Round, Measure>, { rounds, seconds }: Options): Promise<Round[]> {
  const durationMs = seconds * 1_000;
  const done: Round[] = [];
  for (let round = 0; round < rounds; round++) {
    // Each side goes first in turn, so that a drift in the machine's speed favours neither.
    if (round % 2 === 0)
      done.push({ current: await sides.current(durationMs), baseline: await sides.baseline(durationMs) });
    else done.push({ baseline: await sides.baseline(durationMs), current: await sides.current(durationMs) });
  }
  return done;
}
