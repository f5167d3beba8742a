// Runs scenarios in simulated worlds, in a process that Node's permission model keeps from the machine. Product code that
// bypasses its platform gets ERR_ACCESS_DENIED there.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { Scenario } from "@triarch/scenario";

export interface Job {
  readonly name: string;
  /** Of the world's latencies and random numbers. */
  readonly seed: number;
  readonly scenario: Scenario;
}

export interface Jobs {
  readonly jobs: readonly Job[];
  /** Gets a folder for each job. */
  readonly results: string;
  /** Also saves the logs of a run that passes. */
  readonly printsTrace: boolean;
  readonly shrinkAttempts: number;
}

interface Options extends Partial<Omit<Jobs, "jobs">> {
  /** A folder that gets V8's coverage when the last job has ended. */
  readonly coverage?: string | undefined;
}

export interface Result {
  readonly name: string;
  readonly seed: number;
  /** Has `steps.scenario` and `trace.txt`, and after a failure `shrunk.scenario` and each machine's logs. */
  readonly folder: string;
  readonly failure?: string | undefined;
  readonly steps: number;
  readonly simulatedSeconds: number;
  /** Without the shrinking. A process's first job also pays for loading the sources. */
  readonly cpuSeconds: number;
}

const top = resolve(import.meta.dirname, "../..");
/** Has the dependencies, which a copy of the sources links to. */
const installation = resolve(fileURLToPath(import.meta.resolve("undici")), "../../..");
const compileCache = join(top, "node_modules/.cache/simulation");
/** It is also the simulated machines' home, so it is the same in every checkout. */
const workingDirectory = "/home";

/**
 * The time is spread over thousands of functions, so TurboFan costs more than it saves. Major collections would find little
 * garbage while the programs load, and would discard the code that the next start of a program needs.
 */
const v8Flags = [
  "--max-opt=2",
  "--max-semi-space-size=64",
  "--initial-old-space-size=512",
  "--single-threaded-gc",
  "--no-flush-bytecode",
];

/** A finished world leaves 50 to 150 MB behind, so each process runs only a few. */
const jobsPerProcess = 16;

export async function* runSimulated(
  jobs: readonly Job[],
  options: Options = {},
  signal?: AbortSignal,
): AsyncGenerator<Result> {
  for (let first = 0; first < jobs.length && signal?.aborted !== true; first += jobsPerProcess)
    yield* runInOneProcess(jobs.slice(first, first + jobsPerProcess), options, signal);
}

/** The simulation runs only this checkout's code, so a scenario that would start from a release starts from that. */
async function* runInOneProcess(
  given: readonly Job[],
  options: Options,
  signal: AbortSignal | undefined,
): AsyncGenerator<Result> {
  const { results = join(top, ".test-results/scenarios"), printsTrace = false, shrinkAttempts = 0, coverage } = options;
  const jobs = given.map((job): Job => ({
    ...job,
    scenario: { ...job.scenario, topology: { ...job.scenario.topology, version: "current" } },
  }));
  await using scratch = await mkdtempDisposable(join(tmpdir(), "simulation-"));
  const jobsFile = join(scratch.path, "jobs.json");
  await writeFile(jobsFile, JSON.stringify({ jobs, results, printsTrace, shrinkAttempts } satisfies Jobs));
  await Promise.all([results, compileCache, coverage ?? results].map((folder) => mkdir(folder, { recursive: true })));
  const flags = [
    "--disable-warning=ExperimentalWarning",
    // Seeded signatures read keys that are not extractable.
    "--disable-warning=DEP0204",
    ...v8Flags,
    "--permission",
    ...[top, installation, jobsFile, results].map((path) => `--allow-fs-read=${path}`),
    ...[results, compileCache].map((path) => `--allow-fs-write=${path}`),
    ...(coverage === undefined
      ? []
      : ["--allow-inspector", "--disable-warning=SecurityWarning", `--allow-fs-write=${coverage}`]),
  ];
  const child = spawn(process.execPath, [...flags, join(import.meta.dirname, "simulated.ts"), jobsFile], {
    cwd: workingDirectory,
    // With one thread, compression and cryptography finish in the order in which they began.
    env: { UV_THREADPOOL_SIZE: "1", NODE_COMPILE_CACHE: compileCache, NODE_V8_COVERAGE: coverage, TZ: "UTC" },
    stdio: ["ignore", "pipe", "inherit"],
    signal,
  });
  const exited = once(child, "close").catch(() => undefined);
  try {
    for await (const line of createInterface({ input: child.stdout })) yield JSON.parse(line) as Result;
    await exited;
    if (child.exitCode !== 0 && signal?.aborted !== true)
      throw new Error(`the simulation exited with ${child.exitCode ?? child.signalCode}`);
  } finally {
    child.kill("SIGKILL");
  }
}
