// Runs a benchmark for `--save`, and records under which conditions it ran.
import { availableParallelism, cpus, loadavg } from "node:os";
import { join, relative } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { version } from "@triarch/base";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { triarchProgram } from "../../test/test-clusters.ts";
import { progress } from "../figures.ts";
import type { Outcome } from "../outcome.ts";
import { nameWithVersion } from "../peer-programs.ts";
import { commandOf, fileOf, saveRun, type Conditions, type Invocation } from "./saved-runs.ts";

const top = join(import.meta.dirname, "../../..");
const buildTimeoutMs = 600_000;
const busySampleMs = 1_000;
const idleBusyPercentMax = 20;

/** Prints the benchmark's output before it saves, so that a failure to save loses no figure. */
export async function runAndSave(invocation: Invocation, benchmark: () => Promise<Outcome>): Promise<void> {
  // The command rebuilds a stale bundle, which must not happen while it is timed.
  await runCommand(process.execPath, [triarchProgram(top), "--version"], { timeoutMs: buildTimeoutMs, platform });
  const conditions = await readConditions();
  if (conditions.busyPercent > idleBusyPercentMax)
    progress(`warning: the machine is ${conditions.busyPercent} % busy before the start`);
  const startedMs = performance.now();
  const { text, measures, peers } = await benchmark();
  console.log(text);
  const file = fileOf(invocation);
  const runs = saveRun(file, {
    command: commandOf(invocation),
    ...conditions,
    durationSeconds: Math.round((performance.now() - startedMs) / 1_000),
    peers: await Promise.all(peers.map(nameWithVersion)),
    measures,
  });
  progress(`saved as run ${runs} in ${relative(top, file)}`);
}

async function readConditions(): Promise<Conditions> {
  const git = async (...args: string[]): Promise<string> =>
    (await runCommand("git", ["-C", top, ...args], { platform })).trim();
  const commit = await git("rev-parse", "--short=12", "HEAD");
  const changes = await git("status", "--porcelain", "--", "apps", "libs", "test", "tools", ":!tools/bench/results");
  return {
    date: new Date().toISOString(),
    version,
    commit: changes === "" ? commit : `${commit}-modified`,
    node: process.versions.node,
    cpu: { model: cpus()[0]?.model.trim() ?? "unknown", count: availableParallelism() },
    loadAverage: loadavg()[0] ?? 0,
    busyPercent: await busyPercent(),
  };
}

async function busyPercent(): Promise<number> {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const [idleBeforeMs, startedMs] = [idleMs(), performance.now()];
  await delay(busySampleMs);
  const idleShare = (idleMs() - idleBeforeMs) / ((performance.now() - startedMs) * cpus().length);
  return Math.max(0, Math.round(100 * (1 - idleShare)));
}
