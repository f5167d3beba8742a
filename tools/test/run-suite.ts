// The command of a suite's nx target. It does not prepare the machine. Usage: node run-suite.ts SUITE
import { availableParallelism } from "node:os";
import { count } from "./outcome.ts";
import { printExceptions } from "./report.ts";
import { writeOutcomes } from "./results.ts";
import { interruption, runSteps } from "./run-steps.ts";
import { stepsOf } from "./steps.ts";
import { resultsFile, suites, type Suite } from "./suites.ts";

/** @param parts if there are any, only files whose path contains one of them run */
export async function runSuite(suite: Suite, parts: readonly string[] = []): Promise<void> {
  const isWanted = (name: string): boolean => parts.some((part) => name.includes(part, suite.folder?.length));
  const steps = stepsOf(suite).filter(({ name }) => parts.length === 0 || isWanted(name));
  const signal = interruption();
  const outcomes = await runSteps(steps, { cores: availableParallelism(), signal });
  writeOutcomes(resultsFile(suite), outcomes);
  printExceptions(outcomes);
  process.exitCode = count(outcomes, "failed") > 0 || signal.aborted ? 1 : 0;
}

if (import.meta.main) {
  const suite = suites.find(({ name }) => name === process.argv[2]);
  if (suite === undefined) throw new Error(`"${process.argv[2] ?? ""}" is not a suite: see tools/test/suites.ts`);
  await runSuite(suite);
}
