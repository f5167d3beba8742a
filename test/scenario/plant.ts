// Runs generated scenarios on a copy of the sources that has a fault.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Test } from "tap";
import { formatScenario, generateScenario } from "@triarch/scenario";
import { Workspace } from "../mutants/workspace.ts";
import { top } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";
import type { PlantedFault } from "./planted-faults.ts";

export const timeout = 1_200_000;
const seedsMax = 10_000;
/** The lab builds the package from the copy, and installs it with the commands of the guides. */
const forLab = ["apps", "deploy", "docs", "LICENSE", "package-lock.json", "tsconfig.json", "tsconfig.base.json"];

function* matchingSeeds({ rounds, firstSeed = 1, scenario }: PlantedFault): Generator<number> {
  for (let seed = firstSeed; seed < firstSeed + seedsMax; seed++) {
    const generated = generateScenario(seed, rounds);
    if (generated.topology.version === "current" && scenario.test(formatScenario(generated))) yield seed;
  }
}

/** With an argument, a test file plants only the faults whose name contains it. */
export function isSelected({ name }: PlantedFault): boolean {
  return name.includes(process.argv[2] ?? "");
}

/** The first scenario that fails must have the fault's finding. */
export async function expectFound(t: Test, fault: PlantedFault, flag: "--real" | "--no-shrink", attemptsMax: number) {
  const workspace = await Workspace.copyOf(top, forLab);
  t.teardown(() => workspace.remove());
  for (const seed of matchingSeeds(fault).take(attemptsMax)) {
    // From a file, so that the lab adds nothing to the scenario that has matched.
    await writeFile(join(workspace.folder, "planted.scenario"), formatScenario(generateScenario(seed, fault.rounds)));
    const args = ["test/scenario/main.ts", flag, `--seed=${seed}`, "--replay=planted.scenario"];
    const run = () => runProgram(process.execPath, args, { cwd: workspace.folder, timeoutMs: timeout });
    const { exitCode, stderr } = await workspace.with(fault, run);
    if (exitCode === 0) continue;
    const [verdict = "the run broke off"] = /^FAILED: .*/m.exec(stderr) ?? [];
    t.match(verdict, fault.finding, `seed ${seed}: ${verdict}`, { trace: stderr });
    if (flag === "--real") return;
    const control = await run();
    return void t.equal(control.exitCode, 0, "the seed passes without the fault", { trace: control.stderr });
  }
  t.fail("nothing was found");
}
