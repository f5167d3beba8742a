// The recorded seconds of each step, which affect only order and shards.
// `node tools/test/durations.ts [FILE]` updates them from the last run, or from another checkout's last-run.json.
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { count } from "./outcome.ts";
import { lastRunFile, readOutcomes } from "./results.ts";
import { filesOf, suites } from "./suites.ts";

const file = join(import.meta.dirname, "durations.json");
const recorded = JSON.parse(readFileSync(file, "utf8")) as Record<string, number>;

export function recordedSeconds(name: string): number | undefined {
  return recorded[name];
}

if (import.meta.main) {
  const source = process.argv[2] === undefined ? lastRunFile : resolve(process.argv[2]);
  const outcomes = readOutcomes(source);
  if (outcomes === undefined) throw new Error(`${source} does not exist: run the tests first`);
  for (const outcome of outcomes) {
    const hasPassed = count([outcome], "failed") === 0 && count([outcome], "passed") > 0;
    if (hasPassed) recorded[outcome.name] = Math.ceil(outcome.durationMs / 1000);
  }
  const existing = suites.flatMap((suite) => [suite.name, ...filesOf(suite)]).sort();
  writeFileSync(file, `${JSON.stringify(recorded, existing, 2)}\n`);
}
