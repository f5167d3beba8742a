// `npm run search:cost -- [--minutes 10] [--seed N] [--only PART] [--replay FILE]`. The time is divided among the targets.
// The worst inputs are written to .test-results/cost-search/. Linux only.
// Exit code 1: an input held the API thread for too long, or got a server error; 2: wrong usage.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { describe } from "./grammar.ts";
import { ProbedServer } from "./probed-server.ts";
import { cpuPerByte, type Finding, holdMsMax, type Sample, Search } from "./search.ts";
import type { SearchTarget } from "./target.ts";
import { allTargets } from "./targets/all.ts";

const shownMax = 3;
const folder = join(import.meta.dirname, "../../.test-results/cost-search");

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "10" },
    seed: { type: "string", default: String(Date.now() % 2 ** 31) },
    only: { type: "string", default: "" },
    replay: { type: "string" },
  },
});
const [minutes, seed] = [Number(values.minutes), Number(values.seed)];
const targets = allTargets.filter(({ name }) => name.includes(values.only));
if (targets.length === 0 || !(minutes > 0) || !Number.isInteger(seed)) {
  console.error("usage: npm run search:cost -- [--minutes 10] [--seed N] [--only PART] [--replay FILE]");
  console.error(`targets: ${allTargets.map(({ name }) => name).join(", ")}`);
  process.exit(2);
}

function costText({ holdMs, cpuMs, statusCode }: Sample): string {
  if (statusCode === 0) return "the server hung or exited";
  return `hold ${holdMs.toFixed(0)} ms, CPU ${cpuMs.toFixed(0)} ms, status ${statusCode}`;
}

function save(name: string, text: string): string {
  const file = join(folder, name);
  mkdirSync(folder, { recursive: true });
  writeFileSync(file, text);
  return file;
}

function report(title: string, name: string, findings: readonly Finding[]): void {
  console.log(`  ${title}`);
  for (const [rank, finding] of findings.entries()) {
    const size = `${finding.text.length} bytes, ${(1_000 * cpuPerByte(finding)).toFixed(1)} µs a byte`;
    console.log(`    ${costText(finding)}, ${size}: ${save(`${name}-${rank}`, finding.text)}`);
    console.log(`      ${describe(finding.tree)}`);
  }
}

async function searchIn(target: SearchTarget, server: ProbedServer): Promise<void> {
  const name = `${target.name}-${seed}`;
  const errors = new Map<number, string>();
  const measure = async (text: string): Promise<Sample> => {
    const sample = await server.measure(text);
    if (sample.isInternalError === true) errors.set(sample.statusCode, text);
    return sample;
  };
  const search = new Search(target, measure, seed);
  const deadlineMs = performance.now() + (minutes * 60_000) / targets.length;
  while (performance.now() < deadlineMs) await search.step();
  console.log(`${target.name}: ${search.inputs} inputs, ${search.accepted} accepted`);
  if (search.faults.size > 0) report(`holds over ${holdMsMax} ms`, `${name}-fault`, [...search.faults.values()]);
  report(`longest holds within ${holdMsMax} ms`, `${name}-hold`, search.byHold.best.slice(0, shownMax));
  report("most CPU per byte", `${name}-cpu`, search.byCpuPerByte.best.slice(0, shownMax));
  for (const [code, text] of errors) console.log(`  status ${code}: ${save(`${name}-status-${code}`, text)}`);
  if (errors.size > 0 || search.faults.size > 0) process.exitCode = 1;
}

if (values.replay === undefined) console.log(`seed ${seed}`);
for (const target of targets) {
  const server = new ProbedServer(target);
  try {
    if (values.replay === undefined) await searchIn(target, server);
    else
      for (const turn of ["cold", "warm"])
        console.log(`${turn}: ${costText(await server.measure(readFileSync(values.replay, "utf8")))}`);
  } finally {
    await server.close();
  }
}
