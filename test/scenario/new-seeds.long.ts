// Generated scenarios that have never run: their seeds come from the date, so each night has its own and a day can be repeated.
// Usage: node new-seeds.long.ts [SEEDS_PER_CORE [ROUNDS]]
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import t from "tap";
import { firstDatabaseSeed, firstRemovalSeed, firstWriterSeed, generateScenario } from "@triarch/scenario";
import { runSimulated, type Job, type Result } from "./run-simulated.ts";

const [seedsPerCore = 12, rounds = 3] = process.argv.slice(2).map(Number);
const seedsPerDay = 10_000;
const findings = join(import.meta.dirname, "../../.test-results/findings");
const timeout = 5_000_000;

t.setTimeout(timeout);

/** In the form of `findings/`, whose test reads the seed from the comment. */
async function saveFinding({ seed, folder, failure = "" }: Result): Promise<string> {
  const file = join(findings, `seed-${seed}.scenario`);
  const steps = await readFile(join(folder, "steps.scenario"), "utf8");
  await mkdir(findings, { recursive: true });
  await writeFile(file, `# Failed with seed ${seed}: ${failure.replaceAll("\n", " ")}\n${steps}`);
  return file;
}

t.test("the promises hold for today's seeds", { timeout }, async (t) => {
  const first = Math.floor(Date.now() / 86_400_000) * seedsPerDay;
  const jobsOf = (core: number): Job[] =>
    Array.from({ length: seedsPerCore }, (_, index) => {
      const range = [0, firstWriterSeed, 0, firstRemovalSeed, 0, firstDatabaseSeed][index % 6] ?? 0;
      const seed = first + core * seedsPerCore + index + range;
      return { name: `seed-${seed}`, seed, scenario: generateScenario(seed, rounds) };
    });
  const shares = Array.from({ length: availableParallelism() }, (_, core) => jobsOf(core));
  t.plan(shares.flat().length);
  const run = async (jobs: readonly Job[]): Promise<void> => {
    for await (const result of runSimulated(jobs)) {
      const file = result.failure === undefined ? undefined : await saveFinding(result);
      t.equal(result.failure, undefined, result.name, { file });
    }
  };
  await Promise.all(shares.map(run));
});
