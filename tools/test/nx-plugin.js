// Gives each suite a target, except the packages' quick ones, which their package.json has. Each tier gets one too.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { inputsOf } from "./suite-inputs.ts";
import { resultsFile, suites, targetOf, tierTarget, top } from "./suites.ts";

const packageInputs = JSON.parse(readFileSync(join(top, "nx.json"), "utf8")).targetDefaults.test.inputs;

function suiteTarget(suite) {
  const rootInputs = () => (suite.command === undefined ? [...inputsOf(suite), "machine"] : inputsOf(suite));
  return {
    command: `node tools/test/run-suite.ts "${suite.name}"`,
    // Long tests depend on programs and images outside the repository.
    cache: suite.tier !== "long",
    inputs: suite.folder === undefined ? rootInputs() : packageInputs,
    outputs: [`{workspaceRoot}/${resultsFile(suite)}`],
    // A suite of files fills the cores by itself.
    parallelism: suite.command !== undefined,
  };
}

function projectOf(ownSuites) {
  const tiers = [...Map.groupBy(ownSuites, ({ tier }) => tier)].map(([tier, inTier]) => [
    tierTarget(tier),
    { executor: "nx:noop", cache: false, dependsOn: inTier.map(targetOf) },
  ]);
  return {
    targets: Object.fromEntries([...ownSuites.map((suite) => [targetOf(suite), suiteTarget(suite)]), ...tiers]),
  };
}

const generated = suites.filter(({ folder, tier }) => folder === undefined || tier !== "quick");
const byFolder = [...Map.groupBy(generated, ({ folder = "." }) => folder)];
const projects = Object.fromEntries(byFolder.map(([folder, ownSuites]) => [folder, projectOf(ownSuites)]));

export const createNodes = ["package.json", () => [["package.json", { projects }]]];
