// A minute of fuzzing with a fixed seed, and growth checks of the full size. `npm run fuzz` runs longer, with any seed.
import t from "tap";
import { Fuzzer } from "./fuzzer.ts";
import { loadTargets } from "./load-targets.ts";

const seed = 1;
const durationMs = 60_000;
/** A faster machine stops here, so that it runs no input that a slower one has never run. */
const roundsMax = 40;
/** For each target, so that a stall fails the target that has it. */
const timeout = 120_000;
t.setTimeout(400_000);

const targets = await loadTargets();
for (const target of targets) {
  t.test(target.name, { timeout }, async (t) => {
    const fuzzer = new Fuzzer(target, seed);
    await fuzzer.start();
    const deadlineMs = performance.now() + durationMs / targets.length;
    for (let round = 0; round < roundsMax && performance.now() < deadlineMs; round++) await fuzzer.round();
    t.strictSame(
      fuzzer.findings.map(({ description }) => description),
      [],
      `replay with: npm run fuzz -- --seed ${seed} --only "${target.name}"`,
    );
  });
}
