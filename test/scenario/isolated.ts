// The program that run-real.ts starts in a new network namespace. Usage: isolated.ts RESULTS_FOLDER
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import { parseScenarioFile, runScenario, Violation } from "@triarch/scenario";
import { createRealWorld } from "./real-world.ts";

const [results = ""] = process.argv.slice(2);

function print(line: string): void {
  console.log(line);
  appendFileSync(join(results, "trace.txt"), `${line}\n`);
}

try {
  const scenario = parseScenarioFile(readFileSync(join(results, "steps.scenario"), "utf8"));
  await using world = await createRealWorld(scenario, results);
  print(`started at ${new Date().toISOString()}`);
  await runScenario(world, scenario, (seconds, line) => print(`${seconds.toFixed(1).padStart(7)}  ${line}`));
} catch (error) {
  print(`FAILED: ${error instanceof Violation ? error.message : inspect(error)}`);
  process.exit(1);
}
process.exit(0);
