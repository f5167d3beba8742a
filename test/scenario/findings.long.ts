// The scenarios that once failed in the simulated cluster. Timing moves with every change, so each runs with several seeds,
// and with the one that its comment names.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { parseScenarioFile } from "@triarch/scenario";
import { runSimulated } from "./run-simulated.ts";

const folder = join(import.meta.dirname, "findings");
const seeds = [1, 2];
const timeout = 3_600_000;

t.setTimeout(timeout);

t.test("each finding passes", { timeout }, async (t) => {
  const jobs = readdirSync(folder).flatMap((file) => {
    const text = readFileSync(join(folder, file), "utf8");
    const scenario = parseScenarioFile(text);
    const named = /^#.*with seed (\d+)/m.exec(text)?.[1];
    return (named === undefined ? seeds : [...seeds, Number(named)]).map((seed) => ({
      name: `${file}-${seed}`,
      seed,
      scenario,
    }));
  });
  t.plan(jobs.length);
  for await (const { name, failure, folder } of runSimulated(jobs)) t.equal(failure, undefined, name, { folder });
});
