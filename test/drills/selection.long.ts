// A short selection of drills on a real cluster, and drills that are interrupted, killed or must fail.
import { readFile, writeFile } from "node:fs/promises";
import t from "tap";
import { hasCommand, runCommand } from "@triarch/machine";
import type { DrillReport } from "@triarch/drill";
import { systemPlatform as platform } from "@triarch/platform";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { TestCluster, top } from "../support/cluster.ts";
import { startProgram } from "../support/command.ts";
import { until } from "../support/until.ts";

const cluster = await TestCluster.create({ runtime: "hollow", basePort: 19_600, workers: 1 });
t.teardown(() => cluster.destroy());
await cluster.up(["--no-example"]);
const page = cluster.file("report.html");

async function drill(...args: string[]) {
  const { exitCode, stdout } = await cluster.triarch(["drill", "run", ...args, "-o", "json"]);
  const { result, checks } = JSON.parse(stdout) as DrillReport;
  return { exitCode, result, failed: checks.filter((check) => check.result === "failed") };
}

for (const name of ["follower-hang", "controller-manager-kill"]) {
  t.test(`${name} passes`, async (t) => t.strictSame(await drill(name), { exitCode: 0, result: "passed", failed: [] }));
}

t.test("a drill that lacks a requirement is skipped", async (t) => {
  t.strictSame(await drill("worker-kill"), { exitCode: 1, result: "skipped", failed: [] });
});

t.test("a threshold sets the exit code", async (t) => {
  await writeFile(cluster.file("limits.yaml"), "leader-hang: { longestGapMs: 0 }");
  const { exitCode, failed } = await drill(
    "leader-hang",
    "--thresholds",
    cluster.file("limits.yaml"),
    "--report",
    page,
  );
  t.strictSame([exitCode, ...failed.map(({ name }) => name)], [1, "longestGapMs is at most 0"]);
});

t.test(
  "Chromium loads the report",
  { skip: !(await hasCommand("chromium", { platform })) && "needs chromium" },
  async (t) => {
    const flags = [
      "--headless",
      "--disable-gpu",
      "--disable-background-networking",
      "--host-resolver-rules=MAP * ~NOTFOUND",
    ];
    if (process.getuid?.() === 0) flags.push("--no-sandbox");
    const dom = await runCommand(
      "chromium",
      [...flags, `--user-data-dir=${cluster.file("browser")}`, "--dump-dom", `file://${page}`],
      { timeoutMs: 90_000, platform },
    );
    for (const part of ['<rect class="leader"', '<rect class="unreachable"', 'class="series write" d="M', "measured "])
      t.match(dom, part);
    t.notMatch(dom, "NaN");
  },
);

for (const signal of ["SIGINT", "SIGKILL"] as const) {
  t.test(`the fault is healed after ${signal}`, async (t) => {
    const args = [
      "drill",
      "run",
      "scheduler-kill",
      "--hold",
      "2m",
      "--junit",
      cluster.file(signal),
      "--data-dir",
      cluster.dataDir,
    ];
    const running = startProgram(process.execPath, [triarchProgram(top), ...args]);
    const allRun = async () => (await cluster.status()).processes.every(({ state }) => state === "running");
    await until("the fault", 90_000, async () => ((await allRun()) ? undefined : true));
    running.signal(signal);
    t.not(await running.ended(60_000), 0);
    await until("the scheduler to run again", 60_000, async () => ((await allRun()) ? true : undefined));
    if (signal === "SIGINT") t.match(await readFile(cluster.file(signal), "utf8"), '<failure message="interrupted');
  });
}
