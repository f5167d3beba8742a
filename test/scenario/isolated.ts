// The program that run-real.ts starts in new namespaces. Usage: isolated.ts WORK_FOLDER RESULTS_FOLDER
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import { parseScenarioFile, runScenario, Violation } from "@triarch/scenario";
import { createRealWorld } from "./real-world.ts";

const [folder = "", results = ""] = process.argv.slice(2);

function print(line: string): void {
  const short = line.replaceAll(`${folder}/home/`, "").replaceAll(folder, "");
  console.log(short);
  appendFileSync(join(results, "trace.txt"), `${short}\n`);
}

try {
  const scenario = parseScenarioFile(readFileSync(join(results, "steps.scenario"), "utf8"));
  await using world = await createRealWorld(folder, results);
  print(`started at ${new Date().toISOString()}`);
  await runScenario(world, scenario, (seconds, line) => print(`${seconds.toFixed(1).padStart(7)}  ${line}`));
} catch (error) {
  print(`FAILED: ${error instanceof Violation ? error.message : inspect(error)}`);
  process.exit(1);
}
process.exit(0);
