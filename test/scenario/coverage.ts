// Which lines of the operations no simulated scenario has reached.
import { join, resolve } from "node:path";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";

const top = resolve(import.meta.dirname, "../..");
/** Each run adds a file. Delete the folder after a change to the sources. */
export const coverageFolder = join(top, ".test-results/scenario-coverage");

/** The console, the drills and local clusters are not simulated. */
const excluded = [
  "libs/ops/{console,console-model,drill}/**",
  "libs/ops/host/src/local/**",
  "libs/ops/supervisor/src/faults/**",
];

export function coverageReport(): Promise<string> {
  const files = [
    "--all",
    "--src=libs/ops",
    "--include=libs/ops/*/src/**",
    ...excluded.map((glob) => `--exclude=${glob}`),
  ];
  const args = ["report", `--temp-directory=${coverageFolder}`, ...files, "--reporter=text", "--skip-full"];
  return runCommand(join(top, "node_modules/.bin/c8"), args, { cwd: top, timeoutMs: 600_000, platform });
}
