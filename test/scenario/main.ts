// `npm run scenario`
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { decodeText, messageOf } from "@triarch/base";
import { formatScenario, generateScenario, parseScenarioFile, type Scenario } from "@triarch/scenario";
import { interruption } from "../../tools/test/run-steps.ts";

const usage =
  "usage: npm run scenario -- (--real | --print) (--seed N [--seeds COUNT] [--rounds COUNT] | --replay FILE)";

function wholeNumber(flag: string, text: string | undefined, max: number): number {
  if (!/^[1-9]\d*$/.test(text ?? "") || Number(text) > max)
    throw new Error(`--${flag} takes a number from 1 to ${max}`);
  return Number(text);
}

function plan(): { scenarios: Map<string, Scenario>; print: boolean } {
  const { values } = parseArgs({
    options: {
      real: { type: "boolean", default: false },
      print: { type: "boolean", default: false },
      seed: { type: "string" },
      seeds: { type: "string" },
      rounds: { type: "string" },
      replay: { type: "string" },
    },
  });
  const { real, print, seed, seeds, rounds, replay } = values;
  if (real === print) throw new Error("pass either --real or --print");
  const scenarios = new Map<string, Scenario>();
  if (replay !== undefined) {
    if ((seed ?? seeds ?? rounds) !== undefined) throw new Error("--replay excludes --seed, --seeds and --rounds");
    return { scenarios: scenarios.set("replay", parseScenarioFile(decodeText(readFileSync(replay)))), print };
  }
  const first = wholeNumber("seed", seed, 2 ** 31);
  const end = first + wholeNumber("seeds", seeds ?? "1", 100_000);
  const roundCount = wholeNumber("rounds", rounds ?? "5", 30);
  for (let next = first; next < end; next++) scenarios.set(`seed-${next}`, generateScenario(next, roundCount));
  return { scenarios, print };
}

async function run(scenarios: ReadonlyMap<string, Scenario>): Promise<void> {
  // Loading it installs SeaweedFS.
  const { needsRealWorld, runReal } = await import("./run-real.ts");
  const missing = await needsRealWorld();
  if (missing !== false) throw new Error(`--real ${missing}`);
  const signal = interruption();
  for (const [name, scenario] of scenarios) {
    console.log(`# ${name}\n${formatScenario(scenario)}`);
    const { passed, results } = await runReal(name, scenario, signal);
    if (!passed) process.exitCode = 1;
    if (signal.aborted) return;
    console.log(
      passed ? `${name} passed` : `${name} failed: npm run scenario -- --real --replay ${results}/steps.scenario`,
    );
  }
}

try {
  const { scenarios, print } = plan();
  if (print) for (const [name, scenario] of scenarios) console.log(`# ${name}\n${formatScenario(scenario)}`);
  else await run(scenarios);
} catch (error) {
  console.error(`error: ${messageOf(error)}\n${usage}`);
  process.exitCode = 2;
}
