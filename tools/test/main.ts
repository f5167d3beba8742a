// `npm test`, `npm run test:integration` and `npm run test:long`: prepares the machine, runs the suites of suites.ts
// tier by tier, and ends with the line `N passed, N failed, N skipped`.
import { cpus } from "node:os";
import { setUpMachine } from "./machine-setup.ts";
import { readOptions, usage, type Options } from "./options.ts";
import { count, summary, type Outcome } from "./outcome.ts";
import { report } from "./report.ts";
import { inputHashes, ResultCache } from "./result-cache.ts";
import { Journal } from "./resume.ts";
import { interruption, runSteps } from "./run-steps.ts";
import { splitIntoShards } from "./schedule.ts";
import { stepsOf, type Step } from "./steps.ts";
import { suites, top } from "./suites.ts";
import { takeDownLeftOvers } from "./test-clusters.ts";

function plan(): { options: Options; steps: readonly Step[] } {
  try {
    const options = readOptions(process.argv.slice(2));
    const { tiers, only, shard } = options;
    const matches = ({ name, suite }: Step): boolean =>
      only.length === 0 || only.some((part) => name.includes(part) || suite.name.includes(part));
    const steps = suites
      .filter(({ tier }) => tiers.includes(tier))
      .flatMap(stepsOf)
      .filter(matches);
    if (steps.length === 0) throw new Error(`no suite or file has "${only.join('" or "')}" in its name`);
    return { options, steps: splitIntoShards(steps, shard.count)[shard.index - 1] ?? [] };
  } catch (error) {
    console.error(`error: ${error instanceof Error ? error.message : String(error)}\n${usage}`);
    process.exit(2);
  }
}

/** Of the whole machine, since containers and detached servers are no children of the runner. */
function busySeconds(): number {
  return cpus().reduce((sum, { times: { user, nice, sys, irq } }) => sum + user + nice + sys + irq, 0) / 1000;
}

async function runTiers(
  steps: readonly Step[],
  options: Options,
  signal: AbortSignal,
  setUp: Promise<unknown>,
): Promise<Outcome[]> {
  const journal = new Journal();
  const cache = options.cached ? new ResultCache(await inputHashes()) : undefined;
  const outcomes = steps.flatMap((step) => (options.resume ? journal.passed(step.name) : cache?.passed(step)) ?? []);
  const done = new Set(outcomes.map(({ name }) => name));
  if (options.resume) console.log(`[resume] ${done.size} of ${steps.length} steps have already passed`);
  if (cache !== undefined)
    console.log(`[cache] ${done.size} of ${steps.length} steps have passed with the same inputs`);
  const run = { cores: options.cores, signal, setUp, onOutcome: (outcome: Outcome) => journal.record(outcome) };
  for (const tier of options.tiers) {
    const remaining = steps.filter(({ name, suite }) => suite.tier === tier && !done.has(name));
    if (remaining.length === 0 || signal.aborted) continue;
    const [startedAt, busyBefore] = [performance.now(), busySeconds()];
    outcomes.push(...(await runSteps(remaining, run)));
    const [seconds, busy] = [(performance.now() - startedAt) / 1000, busySeconds() - busyBefore];
    console.log(`[${tier}] ${Math.round(seconds)} s, in which the machine used ${Math.round(busy)} CPU seconds`);
  }
  if (!signal.aborted && done.size < steps.length) cache?.save(steps, outcomes, await inputHashes());
  return outcomes;
}

async function main(): Promise<void> {
  const { options, steps } = plan();
  if (options.list) {
    for (const { name, suite } of steps) console.log([suite.tier, suite.name, name].join("\t"));
    return;
  }
  const signal = interruption();
  const say = (line: string): void => console.log(`[set-up] ${line}`);
  for (const line of await takeDownLeftOvers(top)) say(line);
  const setUp = setUpMachine(top, {
    requires: new Set(steps.flatMap(({ suite }) => suite.requires)),
    condaPackages: new Set(steps.flatMap(({ suite }) => suite.condaPackages ?? [])),
    systemPackages: options.systemPackages,
    long: options.tiers.includes("long"),
    say,
  });
  let outcomes: readonly Outcome[];
  try {
    outcomes = await runTiers(steps, options, signal, setUp);
  } finally {
    const machine = await setUp;
    for (const line of await takeDownLeftOvers(top)) console.log(`[clean-up] ${line}`);
    await machine.undo();
  }
  report(steps, outcomes);
  if (signal.aborted) console.log("interrupted: the remaining steps were not run");
  console.log(summary(outcomes));
  process.exitCode = count(outcomes, "failed") > 0 || signal.aborted ? 1 : 0;
}

await main();
