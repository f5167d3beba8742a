// Runs a whole tier through nx, which restores the results of each suite whose inputs have not changed.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { count, failure, type Outcome } from "./outcome.ts";
import { runGroup } from "./process-group.ts";
import { readOutcomes } from "./results.ts";
import type { RunOptions } from "./run-steps.ts";
import { filesOf, resultsFile, suites, tierTarget, top, type Tier } from "./suites.ts";

const timeoutMs = 7_200_000;

export async function runCached(tier: Tier, { cores, signal }: RunOptions): Promise<Outcome[]> {
  const chosen = suites.filter((suite) => suite.tier === tier && (suite.command ?? filesOf(suite)).length > 0);
  for (const suite of chosen) rmSync(join(top, resultsFile(suite)), { force: true });
  const args = ["run-many", "-t", tierTarget(tier), `--parallel=${cores}`, "--output-style=stream-without-prefixes"];
  const { exitCode, output } = await runGroup(process.execPath, [join(top, "node_modules/.bin/nx"), ...args], {
    cwd: top,
    env: { NX_DAEMON: "false", NX_TUI: "false", FORCE_COLOR: "0" },
    timeoutMs,
    signal,
    onStdout: (text) => process.stdout.write(text),
  });
  const results = chosen.map((suite) => readOutcomes(resultsFile(suite)));
  const outcomes = results.flatMap((result) => result ?? []);
  const missing = chosen.filter((_suite, i) => results[i] === undefined).map(({ name }) => name);
  if (missing.length === 0 && (exitCode === 0 || count(outcomes, "failed") > 0)) return outcomes;
  if (!signal.aborted) console.log(output);
  const problem = `exit code ${exitCode}; suites without results: ${missing.join(", ") || "none"}`;
  return [...outcomes, { name: "nx", cases: [failure(problem)], output, durationMs: 0 }];
}
