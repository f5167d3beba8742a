// Turns a suite into steps: one for each test file, or one for its command.
import { delimiter, join, relative } from "node:path";
import { recordedSeconds } from "./durations.ts";
import type { Outcome } from "./outcome.ts";
import { canMakeNetworks } from "./own-network.ts";
import { runGroup } from "./process-group.ts";
import { failAvoidableSkips, isCi } from "./requirements.ts";
import { runTestFile } from "./run-test-file.ts";
import type { Job } from "./schedule.ts";
import { ownProcessFiles } from "./slow-files.ts";
import { filesOf, top, type Suite } from "./suites.ts";
import { TestProcess } from "./test-process.ts";

export interface Step extends Job {
  readonly suite: Suite;
  readonly sharesProcess: boolean;
}

const hasNetworks = canMakeNetworks();
/** The linter and the type checker are Go programs that keep most of what they allocate, and each has one core. */
const goSettings = { GOMAXPROCS: "1", GOGC: "400" };

export function stepsOf(suite: Suite): Step[] {
  const names = suite.command === undefined ? filesOf(suite) : [suite.name];
  return names.map((name) => ({
    name,
    suite,
    sharesProcess: suite.sharesProcess === true && !ownProcessFiles.includes(name),
    cores: suite.hasOwnNetwork === true && !hasNetworks ? "all" : suite.cores,
    lane: suite.lane ?? (suite.sharesProcess === true ? suite.name : name),
    expectedSeconds: recordedSeconds(name) ?? (suite.folder ? 1 : (suite.budgetMinutes * 60) / names.length),
  }));
}

/** It starts with the first file that it is given. */
export function processFor({ suite: { hasOwnNetwork = false }, sharesProcess }: Step): TestProcess {
  return new TestProcess({ isShared: sharesProcess, hasOwnNetwork: hasOwnNetwork && hasNetworks });
}

export async function runStep({ name, suite }: Step, testProcess: TestProcess, signal: AbortSignal): Promise<Outcome> {
  const timeoutMs = suite.timeoutMinutes * 60_000;
  if (suite.command !== undefined) {
    const startedAt = performance.now();
    const env = { PATH: [join(top, "node_modules/.bin"), process.env["PATH"]].join(delimiter), ...goSettings };
    const { exitCode, output } = await runGroup(["sh", "-c", suite.command], { cwd: top, env, timeoutMs, signal });
    const durationMs = performance.now() - startedAt;
    const result = exitCode === 0 ? "passed" : "failed";
    return { name, cases: [{ name, result, durationMs }], output: exitCode === 0 ? "" : output, durationMs };
  }
  const { folder = "." } = suite;
  const outcome = await runTestFile(relative(folder, name), {
    testProcess,
    cwd: join(top, folder),
    timeoutMs,
    signal,
    logFile: suite.tier === "long" ? join(top, ".test-results/logs", `${name}.tap`) : undefined,
    onTest: (test) => {
      if (test.result === "failed" || suite.tier === "long") console.log(`     ${test.result}: ${name}: ${test.name}`);
    },
  });
  return { ...(isCi ? failAvoidableSkips(outcome) : outcome), name };
}
