// `npm run scenario`
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { decodeText, messageOf } from "@triarch/base";
import { formatScenario, generateScenario, parseScenarioFile, partsNeedingLab, variedForLab } from "@triarch/scenario";
import { interruption } from "../../tools/test/run-steps.ts";
import { coverageFolder, coverageReport } from "./coverage.ts";
import { runSimulated, type Job } from "./run-simulated.ts";

const usage = `usage: npm run scenario -- [--real | --print | --coverage] [--no-shrink] --seed N [--seeds COUNT] [--rounds COUNT] [--failover]
       npm run scenario -- [--real | --print | --coverage] [--no-shrink] --replay FILE [--seed N] [--seeds COUNT]`;
const shrinkAttemptsMax = 40;

interface Plan {
  readonly jobs: readonly Job[];
  readonly mode: "simulated" | "real" | "print";
  readonly shrinks: boolean;
  readonly measuresCoverage: boolean;
}

function wholeNumber(flag: string, text: string | undefined, max: number): number {
  if (!/^[1-9]\d*$/.test(text ?? "") || Number(text) > max)
    throw new Error(`--${flag} takes a number from 1 to ${max}`);
  return Number(text);
}

function plan(): Plan {
  const { values } = parseArgs({
    options: {
      real: { type: "boolean", default: false },
      print: { type: "boolean", default: false },
      "no-shrink": { type: "boolean", default: false },
      coverage: { type: "boolean", default: false },
      failover: { type: "boolean", default: false },
      seed: { type: "string" },
      seeds: { type: "string", default: "1" },
      rounds: { type: "string" },
      replay: { type: "string" },
    },
  });
  const { real, print, coverage, seeds, rounds, replay } = values;
  if ([real, print, coverage].filter(Boolean).length > 1)
    throw new Error("pass only one of --real, --print and --coverage");
  if (replay !== undefined && rounds !== undefined) throw new Error("--replay excludes --rounds");
  const saved = replay === undefined ? undefined : parseScenarioFile(decodeText(readFileSync(replay)));
  const unsimulated = saved === undefined || real || print ? [] : partsNeedingLab(saved);
  if (unsimulated.length > 0) throw new Error(`the simulation has no ${unsimulated.join(", ")}; pass --real`);
  if (saved?.script !== undefined && values.failover) throw new Error("a script sets node failover itself");
  const first = wholeNumber("seed", values.seed ?? (saved && "1"), 2 ** 32 - 1);
  const roundCount = wholeNumber("rounds", rounds ?? "5", 30);
  const jobs = Array.from({ length: wholeNumber("seeds", seeds, 100_000) }, (_, index): Job => {
    const seed = first + index;
    const generated = generateScenario(seed, roundCount);
    const scenario = saved ?? (real ? variedForLab(generated, seed) : generated);
    if (real && scenario.databases.length > 0) throw new Error("only the simulation has databases; omit --real");
    const failover = scenario.topology.failover || values.failover;
    const topology = { ...scenario.topology, failover, pace: real ? "real" : scenario.topology.pace };
    return { name: `${saved ? "replay" : "seed"}-${seed}`, seed, scenario: { ...scenario, topology } };
  });
  const mode = print ? "print" : "simulated";
  return { jobs, mode: real ? "real" : mode, shrinks: !values["no-shrink"], measuresCoverage: coverage };
}

function printJob({ name, scenario }: Job): void {
  console.log(`# ${name}\n${formatScenario(scenario)}`);
}

async function runOnRealHosts({ jobs }: Plan, signal: AbortSignal): Promise<void> {
  const { needsLab } = await import("@triarch/lab");
  const { runReal } = await import("./run-real.ts");
  const missing = await needsLab();
  if (missing !== false) throw new Error(missing);
  for (const job of jobs) {
    printJob(job);
    const { passed, results } = await runReal(job.name, job.scenario, signal);
    if (!passed) process.exitCode = 1;
    if (signal.aborted) return;
    console.log(
      passed
        ? `${job.name} passed`
        : `${job.name} failed: npm run scenario -- --real --replay ${results}/steps.scenario`,
    );
  }
}

async function simulate({ jobs, shrinks, measuresCoverage }: Plan, signal: AbortSignal): Promise<void> {
  const options = {
    printsTrace: jobs.length === 1,
    shrinkAttempts: shrinks ? shrinkAttemptsMax : 0,
    coverage: measuresCoverage ? coverageFolder : undefined,
  };
  const total = { passed: 0, failed: 0, steps: 0, simulatedSeconds: 0, cpuSeconds: 0 };
  for await (const { name, seed, folder, failure, steps, simulatedSeconds, cpuSeconds } of runSimulated(
    jobs,
    options,
    signal,
  )) {
    total[failure === undefined ? "passed" : "failed"]++;
    total.steps += steps;
    total.simulatedSeconds += simulatedSeconds;
    total.cpuSeconds += cpuSeconds;
    console.log(
      `${name} ${failure ?? "passed"}: ${steps} steps, ${simulatedSeconds.toFixed(0)} s in ${cpuSeconds.toFixed(0)} CPU s`,
    );
    if (failure === undefined) continue;
    const file = join(folder, shrinks ? "shrunk.scenario" : "steps.scenario");
    console.log(`${readFileSync(file, "utf8")}npm run scenario -- --seed ${seed} --replay ${file}\n`);
  }
  if (measuresCoverage) console.log(await coverageReport());
  const { passed, failed, steps, simulatedSeconds, cpuSeconds } = total;
  const time = `${(simulatedSeconds / 3600).toFixed(2)} simulated hours`;
  const speed = `${((60 * steps) / cpuSeconds).toFixed(1)} steps per CPU minute`;
  console.log(`${passed} passed, ${failed} failed; ${steps} steps, ${time}, ${speed}`);
  if (passed < jobs.length) process.exitCode = 1;
}

try {
  const planned = plan();
  if (planned.mode === "print") planned.jobs.forEach(printJob);
  else await (planned.mode === "real" ? runOnRealHosts : simulate)(planned, interruption());
} catch (error) {
  console.error(`error: ${messageOf(error)}\n${usage}`);
  process.exitCode = 2;
}
