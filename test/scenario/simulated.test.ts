// A minute of generated scenarios in the simulated cluster.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { generateScenario } from "@triarch/scenario";
import { runSimulated } from "./run-simulated.ts";

const timeout = 540_000;
const [repeatedSeed, otherSeed] = [28, 7];

t.setTimeout(timeout);

t.test("the promises hold, and a seed gives the same trace whatever has run before it", { timeout }, async (t) => {
  const jobs = [repeatedSeed, otherSeed, repeatedSeed].map((seed, index) => ({
    name: `run-${index}-of-seed-${seed}`,
    seed,
    scenario: generateScenario(seed, 1),
  }));
  const traces: string[] = [];
  for await (const { name, folder, failure, steps } of runSimulated(jobs)) {
    t.equal(failure, undefined, `${name} passes`, { folder });
    t.ok(steps > 1, "its steps overlap");
    traces.push(await readFile(join(folder, "trace.txt"), "utf8"));
  }
  t.equal(traces.length, jobs.length);
  t.match(traces[0], /the promises hold.*=== round 1.*the promises hold.*ended after \d+ events/s);
  t.match(traces[0], /snapshot restore s3:.*--key-file.*the bucket's digest is/s, "the bucket has encrypted backups");
  t.equal(traces[2], traces[0], "down to the milliseconds, the number of events and the bytes of the backups");
});
