// Generated scenarios find each planted fault. With an argument, only those whose name contains it are planted.
import t from "tap";
import { formatScenario, generateScenario } from "@triarch/scenario";
import { Workspace } from "../mutants/workspace.ts";
import { top } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";
import { plantedFaults, type PlantedFault } from "./planted-faults.ts";
import { needsRealWorld } from "./run-real.ts";

const timeout = 1_200_000;
const seedsMax = 10_000;
const skip = await needsRealWorld();
const forPackages = ["apps", "deploy", "LICENSE", "package-lock.json", "tsconfig.json", "tsconfig.base.json"];

function firstSeed({ rounds, scenario }: PlantedFault): number {
  for (let seed = 1; seed <= seedsMax; seed++) {
    const generated = generateScenario(seed, rounds);
    if (generated.topology.version === "current" && scenario.test(formatScenario(generated))) return seed;
  }
  throw new Error(`no seed generates ${scenario}`);
}

t.setTimeout(plantedFaults.length * timeout);
for (const fault of plantedFaults.filter(({ name }) => name.includes(process.argv[2] ?? ""))) {
  t.test(fault.name, { timeout, skip }, async (t) => {
    const workspace = await Workspace.copyOf(top, forPackages);
    t.teardown(() => workspace.remove());
    const seed = firstSeed(fault);
    const args = ["test/scenario/main.ts", "--real", `--seed=${seed}`, `--rounds=${fault.rounds}`];
    const { stderr } = await workspace.with(fault, () =>
      runProgram(process.execPath, args, { cwd: workspace.folder, timeoutMs: timeout }),
    );
    const [verdict = "nothing was found"] = /^FAILED: .*/m.exec(stderr) ?? [];
    t.match(verdict, fault.finding, `seed ${seed}: ${verdict}`, { trace: stderr });
  });
}
