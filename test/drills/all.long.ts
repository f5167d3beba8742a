// Every drill, on a cluster with containers.
import { writeFile } from "node:fs/promises";
import t from "tap";
import type { DrillReport } from "@triarch/drill";
import { TestCluster } from "../support/cluster.ts";
import { needs, needsContainers } from "../support/requirements.ts";

t.test("drill run all", { skip: await needs(needsContainers()) }, async (t) => {
  const cluster = await TestCluster.create({ runtime: "docker", basePort: 19_600 });
  t.teardown(() => cluster.destroy());
  await cluster.up(["--timing", "fast"]);
  await cluster.mustTriarch(["snapshot", "schedule", "--continuous"]);
  // Without a threshold, the recovery drills skip their check of the time.
  const thresholds = cluster.file("thresholds.yaml");
  const recoveries = ["snapshot-restore", "quorum-recovery", "point-in-time-restore"];
  await writeFile(thresholds, recoveries.map((drill) => `${drill}: { catchUpMs: 300000 }\n`).join(""));
  const command = ["drill", "run", "all", "--thresholds", thresholds, "-o", "json"];
  const { stdout, exitCode } = await cluster.triarch(command, { timeoutMs: 1_800_000 });
  const reports = JSON.parse(stdout) as DrillReport[];
  const skipped = reports.filter(({ result }) => result === "skipped").map(({ drill }) => drill);
  t.strictSame(skipped, ["zone-loss", "worker-replace"], "this cluster has no zones and no NodePool");
  for (const { drill, checks } of reports.filter(({ result }) => result !== "skipped")) {
    t.strictSame(
      checks.filter(({ result }) => result !== "passed"),
      [],
      drill,
    );
  }
  t.equal(exitCode, 0);
});
