// Runs a scenario in network, mount and process namespaces of its own. They reach nothing outside, and whatever runs in
// them ends with this process, however it ends.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { hasCommand } from "@triarch/machine";
import { formatScenario, type Scenario } from "@triarch/scenario";
import { faketimeLibrary } from "@triarch/supervisor";
import { ensureBuilt } from "../../tools/build/freshness.js";
import { withoutSeaweed } from "../recovery/seaweed.ts";
import { top } from "../support/cluster.ts";
import { buildRelease } from "./packages.ts";

/** @returns false, or what is missing */
export async function needsRealWorld(): Promise<string | false> {
  const tools = ["ip", "unshare", "nsenter", "setpriv", "curl"];
  const hasTools = (await Promise.all(tools.map(hasCommand))).every(Boolean) && faketimeLibrary() !== undefined;
  return hasTools && process.getuid?.() === 0 ? withoutSeaweed : `needs root, libfaketime and ${tools.join(", ")}`;
}

/** @returns also the folder with `steps.scenario`, `trace.txt` and the logs of each machine */
export async function runReal(
  name: string,
  scenario: Scenario,
  signal: AbortSignal,
): Promise<{ passed: boolean; results: string }> {
  ensureBuilt();
  if (scenario.topology.version === "released") await buildRelease();
  const results = join(top, ".test-results/scenarios", name);
  await rm(results, { recursive: true, force: true });
  await mkdir(results, { recursive: true });
  await writeFile(join(results, "steps.scenario"), formatScenario(scenario));
  const folder = await mkdtemp(join(tmpdir(), "scenario-"));
  const isolation = "--pdeathsig KILL unshare --net --pid --mount-proc --kill-child".split(" ");
  // The shell stays as process 1, and reaps orphans.
  const program = ["bash", "-c", '"$@"; exit $?', "init", process.execPath, join(import.meta.dirname, "isolated.ts")];
  const child = spawn("setpriv", [...isolation, ...program, folder, results], {
    stdio: ["ignore", process.stderr, "inherit"],
  });
  const kill = (): void => void child.kill("SIGKILL");
  signal.addEventListener("abort", kill);
  try {
    if (signal.aborted) kill();
    await once(child, "exit");
    return { passed: child.exitCode === 0, results };
  } finally {
    signal.removeEventListener("abort", kill);
    await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
