// Builds Go test programs, and runs them on the folder from `triarch envtest`.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { Test } from "tap";
import { type CommandResult, hasCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { must, top } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";

const buildTimeoutMs = 3_600_000;
const runTimeoutMs = 900_000;
/** The flags of the other Go programs of the long tier, with which they share Go's build cache. */
const buildFlags = ["-vet=off", "-trimpath", "-gcflags=all=-l -dwarf=false", "-ldflags=-s -w"];

export const needsGo = (await hasCommand("go", { platform })) ? false : "needs Go 1.27 or later on PATH";

/** Its path has a space and a quote. */
export async function scratchFolder(t: Test): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "envtest's scratch-"));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

export async function go(module: string, ...args: readonly string[]): Promise<string> {
  const options = { cwd: module, env: { CGO_ENABLED: "0", GOWORK: "off" }, timeoutMs: buildTimeoutMs };
  return must(`go ${args.join(" ")}`, await runProgram("go", args, options));
}

/** @returns `output` */
export async function buildTests(module: string, importPath: string, output: string): Promise<string> {
  await go(module, "test", "-c", ...buildFlags, "-o", output, importPath);
  return output;
}

/** Runs `triarch envtest`. @returns the folder, which is below `cache` */
export async function envtestAssets(cache: string, flags: readonly string[] = []): Promise<string> {
  const args = [triarchProgram(top), "envtest", ...flags];
  return must(
    "triarch envtest",
    await runProgram(process.execPath, args, { env: { XDG_CACHE_HOME: cache } }),
  ).trimEnd();
}

export function runTests(
  program: string,
  { assets, cwd, args = [] }: { readonly assets: string; readonly cwd: string; readonly args?: readonly string[] },
): Promise<CommandResult> {
  const env = {
    KUBEBUILDER_ASSETS: assets,
    // Some suites leave their temporary folders behind.
    TMPDIR: dirname(program),
    GINKGO_NO_COLOR: "true",
    USE_EXISTING_CLUSTER: "false",
    KUBEBUILDER_CONTROLPLANE_START_TIMEOUT: "2m",
  };
  return runProgram(program, ["-test.v", ...args], { cwd, env, timeoutMs: runTimeoutMs });
}

/** A program that ran no test has not passed. */
export function checkPassed(t: Test, { exitCode, stdout, stderr }: CommandResult, name: string): void {
  const hasPassed = exitCode === 0 && /^--- PASS/m.test(stdout);
  t.ok(hasPassed, name, hasPassed ? {} : { exitCode, stdout: stdout.slice(-20_000), stderr: stderr.slice(-5_000) });
}
