// Runs the scripted scenarios of test/scenario/cases in the lab.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { needsLab } from "@triarch/lab";
import { parseScenarioFile } from "@triarch/scenario";
import { runReal } from "../scenario/run-real.ts";

const folder = join(import.meta.dirname, "../scenario/cases");
const timeout = 1_800_000;
const skip = await needsLab();

export const integrationCase = "vpn-restarts.scenario";
export const longCases = readdirSync(folder).filter((file) => file !== integrationCase);

export function testCases(files: readonly string[]): void {
  t.setTimeout(files.length * timeout);
  for (const file of files) {
    t.test(file, { timeout, skip }, async (t) => {
      const scenario = parseScenarioFile(readFileSync(join(folder, file), "utf8"));
      const { passed, results } = await runReal(file, scenario, AbortSignal.timeout(timeout));
      t.ok(passed, "the promises hold", { results });
    });
  }
}
