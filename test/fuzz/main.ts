// `npm run fuzz -- [--minutes 10] [--seed N] [--only PART] [--replay FILE]`. The time is divided among the targets.
// The input of each finding is written to .test-results/fuzz/. Exit code 1: there are findings, 2: wrong usage.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { Fuzzer } from "./fuzzer.ts";
import { loadTargets } from "./load-targets.ts";
import type { FuzzTarget } from "./target.ts";

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "10" },
    seed: { type: "string", default: String(Date.now() % 2 ** 31) },
    only: { type: "string", default: "" },
    replay: { type: "string" },
  },
});
const [minutes, seed] = [Number(values.minutes), Number(values.seed)];
const allTargets = await loadTargets();
const targets = allTargets.filter(({ name }) => name.includes(values.only));
if (targets.length === 0 || !(minutes > 0) || !Number.isInteger(seed)) {
  console.error("usage: npm run fuzz -- [--minutes 10] [--seed N] [--only PART] [--replay FILE]");
  console.error(`targets: ${allTargets.map(({ name }) => name).join(", ")}`);
  process.exit(2);
}

async function fuzz(target: FuzzTarget, durationMs: number): Promise<void> {
  const fuzzer = new Fuzzer(target, seed);
  const deadlineMs = performance.now() + durationMs;
  await fuzzer.start();
  while (performance.now() < deadlineMs) await fuzzer.round();
  const { inputs, accepted, findings } = fuzzer;
  console.log(`${target.name}: ${inputs} inputs, ${accepted} accepted, ${findings.length} findings`);
  const folder = join(import.meta.dirname, "../../.test-results/fuzz");
  for (const [index, { kind, description, input }] of findings.entries()) {
    const file = join(folder, `${target.name.replaceAll(/\W+/g, "-")}-${seed}-${index}`);
    mkdirSync(folder, { recursive: true });
    writeFileSync(file, input);
    console.log(`  ${kind}: ${file}\n${description.replaceAll(/^/gm, "    ")}`);
    process.exitCode = 1;
  }
}

if (values.replay === undefined) {
  console.log(`seed ${seed}`);
  for (const target of targets) await fuzz(target, (minutes * 60_000) / targets.length);
} else {
  for (const target of targets) await target.run(new Uint8Array(readFileSync(values.replay)));
}
