// Runs one scenario file as a test: a case in the lab, and a finding in the simulation. Usage: test-file.ts FILE
import { readFileSync } from "node:fs";
import { basename, dirname } from "node:path";
import t from "tap";
import { needsLab } from "@triarch/lab";
import { parseScenarioFile } from "@triarch/scenario";
import { runReal } from "./run-real.ts";
import { runSimulated } from "./run-simulated.ts";

const [file = ""] = process.argv.slice(2);
const text = readFileSync(file, "utf8");
const [name, scenario] = [basename(file), parseScenarioFile(text)];
const timeout = 3_600_000;

t.setTimeout(timeout);
if (basename(dirname(file)) === "findings") {
  // Timing moves with every change, so it runs with two seeds, and with the one that its comment names.
  const seeds = new Set([1, 2, Number(/^#.*with seed (\d+)/m.exec(text)?.[1] ?? 1)]);
  t.test(name, { timeout }, async (t) => {
    t.plan(seeds.size);
    const jobs = [...seeds].map((seed) => ({ name: `${name}-${seed}`, seed, scenario }));
    for await (const { seed, failure, folder } of runSimulated(jobs))
      t.equal(failure, undefined, `seed ${seed}`, { folder });
  });
} else {
  t.test(name, { timeout, skip: await needsLab() }, async (t) => {
    const { passed, results } = await runReal(name, scenario, AbortSignal.timeout(timeout));
    t.ok(passed, "the promises hold", { results });
  });
}
