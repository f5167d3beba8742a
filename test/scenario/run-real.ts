// Runs a scenario in the lab. It ends with this process, however that ends.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { imageWith } from "@triarch/lab";
import { formatScenario, type Scenario } from "@triarch/scenario";
import { buildRelease } from "../lab/packages.ts";
import { top } from "../support/cluster.ts";
import { usesBucket } from "./real-bucket.ts";
import { softwareOf } from "./real-world.ts";

/** The scenario's own process has no network. */
async function download(scenario: Scenario): Promise<void> {
  await imageWith(softwareOf(scenario));
  if (scenario.topology.version === "released") await buildRelease();
  if (!usesBucket(scenario)) return;
  const { withoutSeaweed } = await import("../recovery/seaweed.ts");
  if (withoutSeaweed !== false) throw new Error(`a scenario with a bucket ${withoutSeaweed}`);
}

/** @returns also the folder with `steps.scenario`, `trace.txt` and the logs of each machine */
export async function runReal(
  name: string,
  scenario: Scenario,
  signal: AbortSignal,
): Promise<{ passed: boolean; results: string }> {
  await download(scenario);
  const results = join(top, ".test-results/scenarios", name);
  await rm(results, { recursive: true, force: true });
  await mkdir(results, { recursive: true });
  await writeFile(join(results, "steps.scenario"), formatScenario(scenario));
  const program = [process.execPath, join(import.meta.dirname, "isolated.ts"), results];
  const child = spawn("setpriv", ["--pdeathsig=KILL", "unshare", "--net", ...program], {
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
  }
}
