// API and store throughput beside another checkout. Both clusters run at once and get the same load in alternating rounds.
import { ApiFixture } from "./api/fixture.ts";
import { fillFor, loopCases, orderOf, ratePerSecond } from "./api/loops.ts";
import { LoadConnection } from "./etcd/grpc-load.ts";
import { loads } from "./etcd/loads.ts";
import { median, progress, short, table } from "./figures.ts";
import { closedLoop } from "./load.ts";
import { freeBasePort } from "./masters.ts";

const clients = 64;
const connectionsPerMember = 5;
/** On two cores, V8 spends a fifth of the CPU on compiling for the first ten seconds or more of a new load. */
const warmUpMs = 20_000;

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

/** A ratio is the median of the rounds' ratios. */
export async function benchRegression(options: Options): Promise<string> {
  if (options.baseline === undefined) throw new Error("pass --baseline DIR, a checkout in which `npm ci` has run");
  await using resources = new AsyncDisposableStack();
  const ours = await startFixture(resources, undefined);
  const theirs = await startFixture(resources, options.baseline);
  const rows = [];
  // Reads come first, while both stores are small.
  const cases = [...storeCases.toReversed(), ...apiCases.toReversed()];
  for (const { name, prepare } of cases.filter((entry) => entry.name.includes(options.only ?? ""))) {
    const pairs = await alternate(await prepare(ours, resources), await prepare(theirs, resources), options);
    const ratios = pairs.map(({ current, baseline }) => current / baseline);
    progress(`${name}: ${ratios.map(short).join(" ")}`);
    const [current, baseline] = [pairs.map((pair) => pair.current), pairs.map((pair) => pair.baseline)];
    rows.push({ name, current: median(current), baseline: median(baseline), ratio: median(ratios) });
  }
  if (options.json) return JSON.stringify(rows);
  return table(
    ["", "this checkout, /s", "baseline, /s", "ratio"],
    rows.map(({ name, current, baseline, ratio }) => [name, ...[current, baseline, ratio].map(short)]),
  );
}

async function startFixture(resources: AsyncDisposableStack, checkout: string | undefined): Promise<ApiFixture> {
  const fixture = await ApiFixture.start(await freeBasePort([23_100, 23_200, 23_300, 23_400]), checkout);
  resources.defer(() => fixture.close());
  for (const namespace of new Set(loopCases.map((loop) => loop.namespace))) await fixture.makeNamespace(namespace);
  await fixture.leaveMastersAlone();
  return fixture;
}

async function alternate(ours: Run, theirs: Run, { rounds, seconds }: Options) {
  for (const run of [ours, theirs]) await run(warmUpMs);
  const pairs: { current: number; baseline: number }[] = [];
  for (let round = 0; round < rounds; round++) {
    // Each side goes first in turn, because a cluster still flushes after its round.
    const [first, second] = round % 2 === 0 ? [ours, theirs] : [theirs, ours];
    const [a, b] = [await first(seconds * 1_000), await second(seconds * 1_000)];
    pairs.push(first === ours ? { current: a, baseline: b } : { current: b, baseline: a });
  }
  return pairs;
}
