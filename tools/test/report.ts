// What a run prints and writes at its end.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { junit } from "./junit.ts";
import type { Outcome } from "./outcome.ts";
import { lastRunFile, writeOutcomes } from "./results.ts";
import type { Step } from "./steps.ts";
import { top } from "./suites.ts";

const failureLengthMax = 1_500;

export function report(steps: readonly Step[], outcomes: readonly Outcome[]): void {
  writeOutcomes(lastRunFile, outcomes);
  writeFileSync(join(top, ".test-results/junit.xml"), junit(outcomes));
  const durationsMs = new Map(outcomes.map(({ name, durationMs }) => [name, durationMs]));
  for (const [{ name, budgetMinutes }, own] of Map.groupBy(steps, ({ suite }) => suite)) {
    const minutes = own.reduce((sum, step) => sum + (durationsMs.get(step.name) ?? 0), 0) / 60_000;
    if (minutes > budgetMinutes) console.log(`over budget: ${name} took ${minutes.toFixed(1)} of ${budgetMinutes} min`);
  }
  // A log that is cut keeps its end.
  for (const { name, output } of outcomes) {
    const offset = output.search(/^ *not ok /m);
    if (offset >= 0) console.log(`first failure of ${name}:\n${output.slice(offset, offset + failureLengthMax)}`);
  }
  printExceptions(outcomes);
}

/** Names each test that was skipped or has failed. */
export function printExceptions(outcomes: readonly Outcome[]): void {
  for (const { name: file, cases } of outcomes) {
    for (const { name, result, skipReason } of cases)
      if (result !== "passed") console.log(`${result}: ${file}: ${name}${skipReason ? ` (${skipReason})` : ""}`);
  }
}
