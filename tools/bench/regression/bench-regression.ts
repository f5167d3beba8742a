// The CPU that a fixed amount of work costs this checkout's servers, beside those of another checkout. Both clusters
// do the work at the same time, so a change in the machine's speed affects both, and cancels in each round's ratio.
import { resolve } from "node:path";
import { progress, ratioInterval, short, table } from "../figures.ts";
import { thisCheckout } from "../servers.ts";
import { canCount } from "./perf-counter.ts";
import { requestLoads } from "./requests.ts";
import { installedRestRounds, localRounds, type Round, type Setup } from "./rounds.ts";
import { totalMs } from "./work-meter.ts";

const defaultWorkloads = ["rest", "start", "get", "create", "lease", "informer"];
const allWorkloads = ["rest", "installed-rest", "start", ...Object.keys(requestLoads)];

interface Options {
  readonly rounds: number;
  /** Names of workloads, separated by commas. */
  readonly only: string | undefined;
  readonly json: boolean;
  readonly baseline: string | undefined;
  /** Default: this one. */
  readonly checkout: string | undefined;
  readonly plantedPercent: number;
}

export async function benchRegression(options: Options): Promise<string> {
  const { rounds, only, baseline, checkout = thisCheckout, plantedPercent } = options;
  if (baseline === undefined) throw new Error("pass --baseline DIR, a checkout in which `npm ci` has run");
  if (!Number.isInteger(rounds) || rounds < 1) throw new Error("--rounds must be a whole number of 1 or more");
  const workloads = only?.split(",") ?? defaultWorkloads;
  if (!workloads.every((name) => allWorkloads.includes(name)))
    throw new Error(`--only takes some of: ${allWorkloads.join()}`);
  const countsInstructions = await canCount("instructions");
  if (!countsInstructions) progress("perf cannot count instructions on this machine");
  const checkouts = [resolve(checkout), resolve(baseline)] as const;
  const setup: Setup = { checkouts, workloads, rounds, plantedPercent, countsInstructions };
  const done: Round[] = [];
  // The local rounds come last, because they confine this process to one core.
  for (const source of [installedRestRounds, localRounds]) {
    for await (const round of source(setup)) {
      progress(`${round.workload}: ${round.work.map((work) => totalMs(work).toPrecision(4)).join(" and ")} ms`);
      done.push(round);
    }
  }
  if (options.json) return JSON.stringify(done);
  const rows = [...Map.groupBy(done, ({ workload }) => workload)].flatMap(([name, ofName]) => rowsOf(name, ofName));
  return table(["per operation, or second at rest", "checkout", "baseline", "ratio", "95 % interval", ""], rows);
}

function rowsOf(workload: string, rounds: readonly Round[]): string[][] {
  const row = (label: string, read: (work: Round["work"][0]) => number | undefined): string[][] => {
    const pairs = rounds.map(({ work: [ours, theirs] }) => [read(ours) ?? 0, read(theirs) ?? 0] as const);
    if (pairs.flat().includes(0)) return [];
    const mean = (side: 0 | 1): string => short(pairs.reduce((sum, pair) => sum + pair[side], 0) / pairs.length);
    const { ratio, interval } = ratioInterval(pairs.map(([ours, theirs]) => ours / theirs));
    const [low, high] = interval ?? [0, Infinity];
    const range = interval?.map((bound) => bound.toFixed(3)).join(" to ") ?? "too few rounds";
    return [[label, mean(0), mean(1), ratio.toFixed(3), range, low > 1 ? "more" : high < 1 ? "less" : ""]];
  };
  const threads = [...new Set(rounds.flatMap(({ work }) => Object.keys(work[0].cpuMs)))].sort();
  return [
    ...row(`${workload}, CPU ms`, totalMs),
    ...row(`${workload}, instructions`, ({ instructions }) => instructions),
    // Among this many intervals, some exclude 1 by chance, so the threads get none.
    ...threads.flatMap((name) => row(`  ${name}`, ({ cpuMs }) => cpuMs[name])).map((cells) => cells.slice(0, 4)),
  ];
}
