// The guide's operator passes without faults and fails with the guide's seed. With the guide's fix, it passes.
import { cp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { top } from "../support/cluster.ts";
import { buildTests, checkPassed, envtestAssets, needsGo, runTests, scratchFolder } from "./go-suites.ts";

const timeout = 5_000_000;
const example = join(top, "examples/operator");
const guide = await readFile(join(top, "examples/operator/README.md"), "utf8");

function blockOf(language: string): readonly string[] {
  return new RegExp(`^\`\`\`${language}\n(.*?)\n\`\`\``, "ms").exec(guide)?.[1]?.split("\n") ?? [];
}

/** The faults of writes, without their times and process ids. */
function writeFaults(lines: readonly string[]): readonly string[] {
  return lines.flatMap((line) => /(conflict|unknown-outcome): .*/.exec(line)?.[0] ?? []);
}

/** The lines of the guide's diff with that sign. */
function diffLines(sign: string): string {
  return blockOf("diff")
    .filter((line) => line.startsWith(sign))
    .map((line) => `\t${line.slice(1)}`)
    .join("\n");
}

t.setTimeout(timeout);
t.test("the example operator", { skip: needsGo, timeout }, async (t) => {
  const scratch = await scratchFolder(t);
  const run = async (program: string, ...flags: string[]) => {
    const assets = await envtestAssets(scratch, flags);
    return { assets, ...(await runTests(program, { assets, cwd: example })) };
  };
  const seed = /--faults --seed (\d+)\) go test/.exec(guide)?.[1] ?? "none";

  const faulty = await buildTests(example, ".", join(scratch, "faulty.test"));
  checkPassed(t, await run(faulty), "it passes without faults");
  const failed = await run(faulty, "--faults", "--seed", seed);
  t.equal(failed.exitCode, 1, "it fails with the guide's seed");
  t.match(failed.stdout, /\d+ Backups have \d+ Jobs/.exec(guide)?.[0] ?? "none");
  const log = await readFile(join(failed.assets, "triarch.log"), "utf8");
  t.strictSame(writeFaults(log.split("\n")), writeFaults(blockOf("text")), "the log has the guide's faults");

  const copy = join(scratch, "fixed");
  await cp(example, copy, { recursive: true });
  const source = await readFile(join(copy, "reconciler.go"), "utf8");
  await writeFile(join(copy, "reconciler.go"), source.replace(diffLines("-"), diffLines("+")));
  const fixed = await buildTests(copy, ".", join(scratch, "fixed.test"));
  for (const other of [seed, "2", "3"])
    checkPassed(t, await run(fixed, "--faults", "--seed", other), `the fixed one passes with seed ${other}`);
});
