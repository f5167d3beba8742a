// The drill `volume-loss`, on a local cluster with containers.
import t from "tap";
import type { DrillReport } from "@triarch/drill";
import { TestCluster } from "../support/cluster.ts";
import { needs, needsContainers } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const options = { timeout: 720_000, skip: await needs(needsContainers()) };

t.setTimeout(options.timeout);
t.test("a volume moves with every write, and its standby takes over within the forecast", options, async (t) => {
  const cluster = await TestCluster.create({ runtime: "docker", basePort: 26_900, masters: 1, workers: 3 });
  t.teardown(() => cluster.destroy());
  await cluster.up(["--no-example", "--node-failover=10s"]);
  const command = ["drill", "run", "volume-loss", "-o", "json"];
  const { stdout, stderr } = await cluster.triarch(command, { timeoutMs: options.timeout });
  const { result, checks } = JSON.parse(stdout) as DrillReport;
  t.equal(result, "passed", "the drill passes", { checks, stderr });
  for (const start of ["the move lost", "the promotion lost", "the forecast held for StatefulSet"])
    t.match(
      checks.find(({ name }) => name.startsWith(start)),
      { result: "passed" },
      start,
    );
  await until(
    "the drill to have left no problem",
    120_000,
    async () => (await cluster.status()).problems.length === 0 || undefined,
  );
});
