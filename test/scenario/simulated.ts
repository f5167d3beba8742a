// The program that run-simulated.ts starts, without access to the machine. Usage: simulated.ts JOBS_FILE
import { mkdirSync, readFileSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { dirname, join } from "node:path";
import { inspect } from "node:util";
import { formatScenario, runScenario, shrink, Violation, type Scenario } from "@triarch/scenario";
import type { Job, Jobs, Result } from "./run-simulated.ts";
import { SimulatedWorld } from "./simulated-world.ts";

interface Run {
  readonly world: SimulatedWorld;
  readonly trace: readonly string[];
  readonly error: unknown;
}

const jobsFile = process.argv[2] ?? "";
const { jobs, results, printsTrace, shrinkAttempts } = JSON.parse(readFileSync(jobsFile, "utf8")) as Jobs;

async function simulate(seed: number, scenario: Scenario, isPrinted: boolean): Promise<Run> {
  const world = new SimulatedWorld(seed);
  const trace: string[] = [];
  const print = (line: string): void => {
    trace.push(line);
    if (isPrinted) writeSync(process.stderr.fd, `${line}\n`);
  };
  const say = (seconds: number, line: string): void => print(`${seconds.toFixed(3).padStart(9)}  ${line}`);
  const error = await world.run((inner) => runScenario(inner, scenario, say)).catch((cause: unknown) => cause);
  if (error !== undefined) print(`FAILED: ${error instanceof Violation ? error.message : inspect(error)}`);
  print(`the bucket's digest is ${world.bucket.digest()}`);
  print(`ended after ${world.simulation.eventCount} events`);
  return { world, trace, error };
}

function kindOfFailure(error: unknown): string | undefined {
  if (error === undefined) return undefined;
  return error instanceof Violation ? error.promise : "error";
}

function save(folder: string, files: Iterable<readonly [string, string]>): void {
  for (const [name, content] of files) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
}

function usedCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

async function runJob({ name, seed, scenario }: Job, startCpuSeconds: number): Promise<Result> {
  const folder = join(results, name);
  const { world, trace, error } = await simulate(seed, scenario, printsTrace);
  const cpuSeconds = usedCpuSeconds() - startCpuSeconds;
  rmSync(folder, { recursive: true, force: true });
  save(folder, Object.entries({ "steps.scenario": formatScenario(scenario), "trace.txt": `${trace.join("\n")}\n` }));
  if (error !== undefined || printsTrace)
    save(
      folder,
      world.machines.flatMap((machine) => machine.logs()),
    );
  if (error !== undefined && shrinkAttempts > 0) {
    const begun = scenario.rounds.slice(0, trace.filter((line) => line.includes("=== round")).length);
    const fails = async (candidate: Scenario): Promise<boolean> =>
      kindOfFailure((await simulate(seed, candidate, false)).error) === kindOfFailure(error);
    save(folder, [
      ["shrunk.scenario", formatScenario(await shrink({ ...scenario, rounds: begun }, fails, shrinkAttempts))],
    ]);
  }
  return {
    name,
    seed,
    folder,
    failure: trace.find((line) => line.startsWith("FAILED: ")),
    steps: trace.filter((line) => line.includes("  begin: ")).length,
    simulatedSeconds: world.simulation.events.nowMs / 1000,
    cpuSeconds,
  };
}

for (const [index, job] of jobs.entries()) {
  const result = await runJob(job, index === 0 ? 0 : usedCpuSeconds());
  writeSync(process.stdout.fd, `${JSON.stringify(result)}\n`);
}
