// The differential run: executes the same programs on a real etcd and on triarch, and compares every response.
//
// Each store runs the programs at its own pace, and two transcripts are compared once both exist. Program i is
// generated from seed + i, so `--seed` repeats a run and a failure names its own seed.
import * as fc from "fast-check";
import { GrpcError, grpcCodes } from "@triarch/etcd-grpc";
import { program } from "./arbitraries.ts";
import { compareTranscripts, type Difference } from "./compare.ts";
import { Coverage } from "./coverage.ts";
import { runProgram, type Transcript } from "./run-program.ts";
import { scripts } from "./scripts.ts";
import { shrink } from "./shrink.ts";
import type { Program } from "./steps.ts";
import { startEtcd, startOurs, type Target } from "./targets.ts";

export interface DifferentialOptions {
  /** The minimum number of requests to send to etcd. */
  readonly requests: number;
  readonly seed: number;
  readonly onProgress?: (requests: number) => void;
}

export interface Failure {
  readonly program: string;
  readonly target: string;
  readonly difference: string;
  /** The shortest program found that still shows a difference. */
  readonly shrunk: Program;
}

export interface DifferentialReport {
  readonly requests: number;
  readonly programs: number;
  readonly allowed: ReadonlyMap<string, number>;
  readonly coverage: Coverage;
  readonly failure: Failure | undefined;
}

const stepsPerProgram = 300;
/**
 * The three-member cluster runs only every nth random program, because each of its writes costs three times as much.
 */
const programsPerThree = 3;

/** The most attempts at a program while the store reports that it is unavailable. */
const attemptsMax = 4;

interface NamedProgram {
  readonly name: string;
  readonly program: Program;
}

export async function runDifferential(options: DifferentialOptions): Promise<DifferentialReport> {
  const started = await Promise.allSettled([startEtcd(), startOurs(1), startOurs(3)]);
  const targets = started.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  try {
    const failed = started.find((result) => result.status === "rejected");
    if (failed !== undefined) throw failed.reason;
    const [etcd, ...ours] = targets;
    if (etcd === undefined) throw new Error("etcd did not start");
    return await new DifferentialRun(options, etcd, ours).run();
  } finally {
    await Promise.all(targets.map((target) => target.close()));
  }
}

class DifferentialRun {
  readonly #options: DifferentialOptions;
  readonly #etcd: Target;
  readonly #ours: readonly Target[];
  readonly #named = Object.entries(scripts).map(([name, steps]): NamedProgram => ({ name, program: steps }));
  /** etcd's transcripts, with undefined for programs that it did not run. triarch's are dropped once compared. */
  readonly #expected: PromiseWithResolvers<Transcript | undefined>[] = [];
  readonly #allowed = new Map<string, number>();
  readonly #coverage = new Coverage();
  #requests = 0;
  #programs = Infinity;
  #failure: { readonly index: number; readonly target: Target; readonly difference: Difference } | undefined;

  constructor(options: DifferentialOptions, etcd: Target, ours: readonly Target[]) {
    this.#options = options;
    this.#etcd = etcd;
    this.#ours = ours;
  }

  async run(): Promise<DifferentialReport> {
    await Promise.all([this.#runEtcd(), ...this.#ours.map((target) => this.#runOurs(target))]);
    return {
      requests: this.#requests,
      programs: this.#programs,
      allowed: this.#allowed,
      coverage: this.#coverage,
      failure: await this.#explained(),
    };
  }

  async #runEtcd(): Promise<void> {
    let index = 0;
    try {
      for (; this.#wanted(index); index++) {
        const transcript = await runProgram(this.#etcd, (await this.#program(index)).program, index);
        for (const line of transcript.lines) this.#coverage.add(line);
        this.#requests += transcript.lines.length;
        this.#options.onProgress?.(this.#requests);
        this.#expectedAt(index).resolve(transcript);
      }
    } catch (error) {
      throw new Error(`${(await this.#program(index)).name}: ${this.#etcd.broken() ?? String(error)}`, {
        cause: error,
      });
    } finally {
      this.#programs = index;
      // triarch may be ahead and waiting for transcripts that will never exist.
      this.#expected.slice(index).forEach((waiting) => waiting.resolve(undefined));
    }
  }

  #wanted(index: number): boolean {
    if (this.#failure !== undefined) return false;
    return index < this.#named.length || this.#requests < this.#options.requests;
  }

  async #runOurs(target: Target): Promise<void> {
    for (let index = 0; index < this.#programs && this.#failure === undefined; index++) {
      const random = index - this.#named.length;
      if (random >= 0 && target.connections.length > 1 && random % programsPerThree !== 0) continue;
      const difference = await this.#compare(target, index);
      if (difference !== undefined) this.#failure ??= { index, target, difference };
    }
  }

  async #compare(target: Target, index: number): Promise<Difference | undefined> {
    const expected = this.#expectedAt(index).promise;
    let got: Transcript;
    try {
      got = await this.#runUndisturbed(target, index);
    } catch (error) {
      return { text: target.broken() ?? String(error) };
    }
    const wanted = await expected;
    if (wanted === undefined) return undefined;
    return compareTranscripts(wanted, got, (name) => this.#allowed.set(name, (this.#allowed.get(name) ?? 0) + 1));
  }

  /** Reruns a program that an election disturbed. A busy machine can cause one, and it is not a difference. */
  async #runUndisturbed(target: Target, index: number): Promise<Transcript> {
    for (let attempt = 1; ; attempt++) {
      const last = attempt === attemptsMax;
      try {
        const transcript = await runProgram(target, (await this.#program(index)).program, index);
        if (last || !transcript.lines.some((line) => line.response["code"] === grpcCodes.unavailable))
          return transcript;
      } catch (error) {
        const passing = error instanceof GrpcError && error.code === grpcCodes.unavailable;
        if (last || !passing || target.broken() !== undefined) throw error;
      }
    }
  }

  #expectedAt(index: number): PromiseWithResolvers<Transcript | undefined> {
    const expected = (this.#expected[index] ??= Promise.withResolvers<Transcript | undefined>());
    return expected;
  }

  async #program(index: number): Promise<NamedProgram> {
    const named = this.#named[index];
    if (named !== undefined) return named;
    const seed = this.#options.seed + index - this.#named.length;
    return {
      name: `random program of seed ${seed}`,
      program: (await fc.sample(program(stepsPerProgram), { seed, numRuns: 1 }))[0] ?? [],
    };
  }

  async #explained(): Promise<Failure | undefined> {
    if (this.#failure === undefined) return undefined;
    const { index, target, difference } = this.#failure;
    const { name, program: steps } = await this.#program(index);
    const stillDiffers = async (candidate: Program): Promise<boolean> => {
      const [expected, got] = await Promise.all([
        runProgram(this.#etcd, candidate, index),
        runProgram(target, candidate, index),
      ]);
      return compareTranscripts(expected, got, () => undefined) !== undefined;
    };
    const shrunk = target.broken() === undefined ? await shrink(steps, stillDiffers) : steps;
    return { program: name, target: target.name, difference: difference.text, shrunk };
  }
}
