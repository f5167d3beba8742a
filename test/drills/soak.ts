// Injects seeded random faults into a whole cluster, one drill after another, and reports faults survived and memory.
// Usage: npm run soak -- [--minutes 30] [--seed N] [--runtime docker|hollow]
import { randomInt } from "node:crypto";
import { readFile } from "node:fs/promises";
import { parseArgs } from "node:util";
import { seededRng } from "@triarch/base";
import { scenarios, type DrillReport } from "@triarch/drill";
import type { SupervisorState } from "@triarch/supervisor";
import { table } from "../../tools/bench/figures.ts";
import { TestCluster } from "../support/cluster.ts";

const { values } = parseArgs({
  options: {
    minutes: { type: "string", default: "30" },
    seed: { type: "string", default: String(randomInt(2 ** 31)) },
    runtime: { type: "string", default: "docker" },
  },
});
const { runtime } = values;
if (!(Number(values.minutes) > 0) || !/^\d+$/.test(values.seed) || (runtime !== "docker" && runtime !== "hollow")) {
  throw new Error("usage: npm run soak -- [--minutes 30] [--seed N] [--runtime docker|hollow]");
}
const rng = seededRng(Number(values.seed));
const cluster = await TestCluster.create({ runtime, basePort: 19_800 });
const memory = new Map<string, { pid: number; rssMiB: number }[]>();
const counts = { passed: 0, failed: 0, skipped: 0 };
let interrupted = false;
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => (interrupted = true));

async function sampleMemory(): Promise<void> {
  const { supervisor, processes } = JSON.parse(await cluster.readText("run/processes.json")) as SupervisorState;
  for (const { name, pid } of [supervisor, ...processes]) {
    const rss = /VmRSS:\s+(\d+)/.exec(await readFile(`/proc/${pid}/status`, "utf8").catch(() => ""))?.[1];
    if (rss !== undefined)
      memory.set(name, [...(memory.get(name) ?? []), { pid, rssMiB: Math.round(Number(rss) / 1024) }]);
  }
}

async function injectOne(): Promise<void> {
  const name = scenarios[rng.int(scenarios.length)]!.name;
  const { stdout, stderr } = await cluster.triarch(
    ["drill", "run", name, "--hold", `${1 + rng.int(15)}s`, "-o", "json"],
    { timeoutMs: 400_000 },
  );
  if (stdout === "") throw new Error(stderr);
  const { result, checks, longestGapMs } = JSON.parse(stdout) as DrillReport;
  counts[result] += 1;
  const problems = checks
    .filter((check) => check.result === "failed")
    .map((check) => `\n  ${check.name}: ${check.detail}`);
  console.log(`${result} ${name}, write gap ${longestGapMs} ms${problems.join("")}`);
}

console.log(`seed ${values.seed}`);
try {
  await cluster.up(["--timing", "fast"]);
  for (const endMs = performance.now() + Number(values.minutes) * 60_000; performance.now() < endMs && !interrupted;) {
    await injectOne();
    await sampleMemory();
  }
} finally {
  await cluster.destroy();
}
const rows = [...memory].map(([name, samples]) => {
  const sizes = samples.map(({ rssMiB }) => rssMiB);
  return [name, sizes[0], sizes.at(-1), Math.max(...sizes), new Set(samples.map(({ pid }) => pid)).size - 1].map(
    String,
  );
});
console.log(table(["RSS, MiB", "first", "last", "highest", "restarts"], rows));
console.log(`${counts.passed} passed, ${counts.failed} failed, ${counts.skipped} skipped`);
process.exitCode = counts.failed > 0 ? 1 : 0;
