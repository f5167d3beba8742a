import { globSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Parser, type Result } from "tap-parser";
import { fixturesOf } from "./host/protocol.ts";
import { failure, type Outcome, type TestCase } from "./outcome.ts";
import type { GroupResult } from "./process-group.ts";
import type { TestProcess } from "./test-process.ts";

export interface TestFileOptions {
  readonly testProcess: TestProcess;
  readonly cwd: string;
  readonly timeoutMs: number;
  /** Stops the file early. The file has its own process group, so the caller must abort this when it is interrupted. */
  readonly signal: AbortSignal;
  /** Receives the output, also of a file that passes. */
  readonly logFile?: string | undefined;
  /** Called when each top-level test finishes. */
  readonly onTest?: (test: TestCase) => void;
}

/**
 * Runs one tap test file and parses its TAP output. A file also fails if it crashes, has not ended at `timeoutMs`, runs
 * no test, or leaks.
 *
 * @param file relative to `cwd`
 */
export async function runTestFile(file: string, options: TestFileOptions): Promise<Outcome> {
  const { testProcess, cwd, timeoutMs, signal } = options;
  if (signal.aborted) return { name: file, cases: [failure("interrupted")], output: "", durationMs: 0 };
  const startedAt = performance.now();
  const cases: TestCase[] = [];
  const parser = new Parser();
  parser.on("assert", (result: Result) => {
    const test = caseOf(result);
    cases.push(test);
    options.onTest?.(test);
  });
  collectNestedSkips(parser, cases);
  const ended = await testProcess.run(cwd, file, { timeoutMs, signal, onStdout: (text) => void parser.write(text) });
  parser.end();

  const problems = [...exitProblems(ended, cases, timeoutMs), ...ended.leaks, ...removeFixtures(cwd, file)];
  cases.push(...problems.map(failure));
  const output = cases.some(({ result }) => result === "failed") ? [ended.output, ...problems].join("\n# ") : "";
  if (options.logFile !== undefined) {
    mkdirSync(dirname(options.logFile), { recursive: true });
    writeFileSync(options.logFile, ended.output);
  }
  return { name: file, cases, output, durationMs: performance.now() - startedAt };
}

function caseOf({ name, ok, skip, time }: Result): TestCase {
  if (skip) return { name, result: "skipped", skipReason: skip === true ? "" : skip, durationMs: 0 };
  return { name, result: ok ? "passed" : "failed", durationMs: time ?? 0 };
}

function collectNestedSkips(parser: Parser, cases: TestCase[]): void {
  parser.on("child", (child: Parser) => {
    child.on("assert", (result: Result) => {
      if (result.skip) cases.push(caseOf(result));
    });
    collectNestedSkips(child, cases);
  });
}

function exitProblems(ended: GroupResult, cases: readonly TestCase[], timeoutMs: number): string[] {
  if (ended.timedOut) return [`killed after ${timeoutMs / 1000} s: a test hangs, or has leaked a socket or a timer`];
  if (cases.some(({ result }) => result === "failed")) return [];
  if (ended.exitCode !== 0) return [`the file exited with code ${ended.exitCode}`];
  return cases.length === 0 ? ["the file ran no test"] : [];
}

/** @returns what went wrong */
function removeFixtures(cwd: string, file: string): string[] {
  try {
    for (const folder of globSync(`${fixturesOf(file)}*`, { cwd }))
      rmSync(join(cwd, folder), { recursive: true, force: true });
    return [];
  } catch (error) {
    return [`a fixture is still in use; close or unmount it in t.teardown: ${String(error)}`];
  }
}
