import { globSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Parser, type Result } from "tap-parser";
import { LeakCheck } from "./leaks.ts";
import { failure, type Outcome, type TestCase } from "./outcome.ts";
import { runGroup, type GroupResult } from "./process-group.ts";

/** Each test file is a separate Node process, so they share a cache of stripped types and compiled code. */
const compileCache = join(import.meta.dirname, "../../node_modules/.cache/triarch");
const preloadUrl = import.meta.resolve("./preload/main.ts");
const defaultLeakGraceMs = 15_000;

export interface TestFileOptions {
  readonly cwd: string;
  readonly timeoutMs: number;
  /** How long the file's processes may outlive it. */
  readonly leakGraceMs?: number;
  /** Stops the file early. The file has its own process group, so the caller must abort this when it is interrupted. */
  readonly signal: AbortSignal;
  /** Loads preload/main.ts first. */
  readonly preload?: boolean;
  /** Receives the output, also of a file that passes. */
  readonly logFile?: string | undefined;
  /** Called when each top-level test finishes. */
  readonly onTest?: (test: TestCase) => void;
}

/**
 * Runs one tap test file in a new Node process and parses its TAP output. A file also fails if it crashes, has not
 * exited at `timeoutMs`, runs no test, or leaks.
 *
 * @param file relative to `cwd`
 */
export async function runTestFile(file: string, options: TestFileOptions): Promise<Outcome> {
  const { cwd, timeoutMs, signal, leakGraceMs = defaultLeakGraceMs } = options;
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
  const leakCheck = new LeakCheck();
  let leaks: readonly string[] = [];
  const preload = options.preload === true ? [`--import=${preloadUrl}`] : [];
  const ended = await runGroup(process.execPath, ["--disable-warning=ExperimentalWarning", ...preload, file], {
    cwd,
    env: {
      ...leakCheck.env,
      NODE_COMPILE_CACHE: compileCache,
      TAP: "1",
      TAP_TIMEOUT: String(Math.ceil(timeoutMs / 1000)),
      // tap would remove a `t.testdir()` before the teardown that closes whatever writes to it.
      TAP_SAVE_FIXTURE: "1",
    },
    timeoutMs,
    signal,
    onStdout: (text) => void parser.write(text),
    afterExit: async () => {
      leaks = await leakCheck.finish(signal.aborted ? 0 : leakGraceMs);
    },
  });
  parser.end();

  const problems = [...exitProblems(ended, cases, timeoutMs), ...leaks, ...removeFixtures(cwd, file)];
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

/** tap names the folders of `t.testdir()` after the file. @returns what went wrong */
function removeFixtures(cwd: string, file: string): string[] {
  try {
    for (const folder of globSync(`.tap/fixtures/${file.replace(/[^\w.-]+/g, "-")}*`, { cwd }))
      rmSync(join(cwd, folder), { recursive: true, force: true });
    return [];
  } catch (error) {
    return [`a fixture is still in use; close or unmount it in t.teardown: ${String(error)}`];
  }
}
