// Gives the root project a target for each suite outside the packages, and one for each tier.
import { resultsFile, suites, targetOf, tiers, tierTarget } from "./suites.ts";

const rootSuites = suites.filter(({ folder }) => folder === undefined);

function suiteTarget(suite) {
  const sources = [suite.input ?? "endToEnd"];
  return {
    command: `node tools/test/run-suite.ts ${suite.name}`,
    // Long tests depend on programs and images outside the repository.
    cache: suite.tier !== "long",
    inputs: suite.command === undefined ? [...sources, "machine"] : sources,
    outputs: [`{workspaceRoot}/${resultsFile(suite)}`],
    // A suite of files fills the cores by itself.
    parallelism: suite.command !== undefined,
  };
}

function allOf(tier) {
  return {
    executor: "nx:noop",
    cache: false,
    dependsOn: rootSuites.filter((suite) => suite.tier === tier).map(targetOf),
  };
}

const targets = Object.fromEntries([
  ...rootSuites.map((suite) => [targetOf(suite), suiteTarget(suite)]),
  ...tiers.map((tier) => [tierTarget(tier), allOf(tier)]),
]);

export const createNodes = ["package.json", () => [["package.json", { projects: { ".": { targets } } }]]];
