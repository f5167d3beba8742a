// The manifest, the schedule and the reports of the test runner.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { junit } from "../../tools/test/junit.ts";
import { readOptions } from "../../tools/test/options.ts";
import type { Outcome } from "../../tools/test/outcome.ts";
import { failAvoidableSkips } from "../../tools/test/requirements.ts";
import { nextJob, splitIntoShards, type Job } from "../../tools/test/schedule.ts";
import { containerFiles, ownProcessFiles, slowFiles } from "../../tools/test/slow-files.ts";
import { filesOf, suites, top } from "../../tools/test/suites.ts";

function job(name: string, expectedSeconds: number, rest: Partial<Job> = {}): Job {
  return { name, expectedSeconds, cores: 1, lane: name, ...rest };
}

function skipped(skipReason: string): Outcome {
  const test = { name: "a < b\0", result: "skipped", skipReason, durationMs: 0 } as const;
  return { name: "file", cases: [test], output: "", durationMs: 1_500 };
}

t.test("each test file is in exactly one suite", async (t) => {
  const files = globSync("{apps,libs,test,tools}/**/*.{test.ts,long.ts,scenario}", {
    cwd: top,
    exclude: ["**/node_modules"],
  });
  t.strictSame(suites.flatMap(filesOf).sort(), files.sort());
});

t.test("no two files use the machine's Docker Engine at once, and the set-up starts it for each", async (t) => {
  const unguarded = suites
    .filter(({ lane, cores, requires }) => (lane !== "containers" && cores !== "all") || !requires.includes("docker"))
    .flatMap(filesOf)
    .filter((file) => /\bneedsContainers\(/.test(readFileSync(join(top, file), "utf8")));
  t.strictSame(unguarded, []);
});

t.test("the schedule respects lanes and cores", async (t) => {
  const [first, second] = [job("first", 4, { lane: "x" }), job("second", 3, { lane: "x" })];
  const [single, alone] = [job("single", 5), job("alone", 99, { cores: "all" })];
  t.equal(nextJob([alone, single, second, first], [], 2), first, "the longest lane starts");
  t.equal(nextJob([second, single], [first], 2), single);
  t.equal(nextJob([second], [first], 2), undefined, "its lane is busy");
  t.equal(nextJob([single], [first], 1), undefined, "no core is free");
  t.equal(nextJob([alone], [first], 8), undefined);
  t.equal(nextJob([first], [alone], 8), undefined);
  t.equal(nextJob([alone], [], 1), alone);
});

t.test("a light job only fills what no heavier one can use", async (t) => {
  const [heavy, light] = [job("heavy", 1, { cores: 0.8 }), job("light", 9, { cores: 0.4 })];
  const other = job("other", 1, { cores: 0.8 });
  t.equal(nextJob([light, heavy], [other], 2), heavy);
  t.equal(nextJob([light, heavy], [other, other], 2), light);
});

t.test("a lane whose process is waiting continues before another starts", async (t) => {
  const [short, long] = [job("short", 1), job("long", 9)];
  t.equal(nextJob([long, short], [], 2, new Set(["short"])), short);
});

t.test("the quick tier needs no browser or Prometheus", async (t) => {
  const required = suites.filter(({ tier }) => tier === "quick").flatMap(({ requires }) => requires);
  t.strictSame([...new Set(required)].sort(), ["clients", "docker", "packages"]);
});

t.test("each glob of the slow files matches a file", async (t) => {
  const unmatched = [...containerFiles, ...slowFiles, ...ownProcessFiles].filter(
    (glob) => globSync(glob, { cwd: top }).length === 0,
  );
  t.strictSame(unmatched, []);
});

t.test("shards are balanced and hold each job once", async (t) => {
  const [a, b, c] = [job("a", 2), job("b", 5), job("c", 3)];
  t.strictSame(splitIntoShards([a, b, c], 2), [[b], [c, a]]);
  for (const shard of ["0/2", "3/2", "2"]) t.throws(() => readOptions(["--shard", shard]), /--shard takes/);
});

t.test("CI fails a skip only for what the set-up installs", async (t) => {
  const resultOf = (reason: string) => failAvoidableSkips(skipped(reason)).cases[0]?.result;
  for (const reason of ["there is no kubectl", "Docker Engine is not reachable", "etcd is not installed"])
    t.equal(resultOf(reason), "failed", reason);
  t.equal(resultOf("needs CAP_SYS_NICE and nice 0"), "skipped");
});

t.test("JUnit has counts, durations and escaped names", async (t) => {
  const xml = junit([skipped("why")]);
  t.match(xml, '<testsuite name="file" tests="1" failures="0" skipped="1" time="1.500">');
  t.match(xml, 'name="a &#60; b" time="0.000"><skipped message="why"/>');
});
