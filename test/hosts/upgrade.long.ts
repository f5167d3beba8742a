// A rolling upgrade from release 0.6.0 under load.
import { join } from "node:path";
import t from "tap";
import { clusterPaths } from "@triarch/host-files";
import { systemPlatform as platform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { must, TestCluster, top } from "../support/cluster.ts";
import { runProgram, startProgram, type BackgroundProgram } from "../support/command.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { checkOutRelease } from "./release.ts";
import { startWriter } from "./writer.ts";

const timeout = 1_200_000;
const basePort = 21_800;

t.setTimeout(timeout);
t.test("a rolling upgrade from 0.6.0 loses nothing", { timeout, skip: await needsKubectl() }, async (t) => {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort });
  const upgraded: BackgroundProgram[] = [];
  const stopUpgraded = async (): Promise<void> => {
    for (const server of upgraded) server.signal("SIGTERM");
    await Promise.all(upgraded.map((server) => server.ended(60_000)));
  };
  t.teardown(() => stopUpgraded().finally(() => cluster.destroy()));
  await cluster.mustTriarch(["--version"]); // Builds the bundle if it is stale.
  const release = await checkOutRelease("9b36b081");
  const flags = [
    "--detach",
    "--runtime=hollow",
    "--workers=1",
    `--base-port=${basePort}`,
    "--data-dir",
    cluster.dataDir,
  ];
  must(
    "up of the release",
    await runProgram(process.execPath, [triarchProgram(release), "up", ...flags], { timeoutMs: 300_000 }),
  );
  const scalesTo = async (replicas: number): Promise<string> => {
    await cluster.mustKubectl(["scale", "deployment", "hello", `--replicas=${replicas}`]);
    return cluster.mustKubectl(["rollout", "status", "deployment/hello"], { timeoutMs: 90_000 });
  };

  const writer = startWriter(cluster.kubeconfig);
  t.teardown(() => writer.stop());
  await writer.progress();
  for (const { name, apiUrl } of (await cluster.status()).members) {
    await new SupervisorClient(clusterPaths(cluster.dataDir), { platform }).order("stop", name);
    await writer.progress();
    upgraded.push(
      startProgram(process.execPath, [
        triarchProgram(top),
        "server",
        "--config",
        join(cluster.dataDir, "config", `${name}.yaml`),
      ]),
    );
    await until(`${name} to be ready`, 90_000, () =>
      cluster.mustKubectl(["--server", apiUrl, "get", "--raw", "/readyz"]),
    );
    await writer.progress();
    await cluster.mustTriarch(["move-leader", name]);
    await t.resolves(writer.progress(), `the upgraded ${name} follows and leads`);
  }
  t.match(await scalesTo(4), "successfully", "the release's components work with upgraded servers");
  const { acknowledged, failures } = await writer.stop();
  t.comment(`${acknowledged.length} writes acknowledged, ${failures.length} failed`);

  await cluster.mustTriarch(["down"]);
  await stopUpgraded();
  await cluster.up();
  const stored = new Set((await cluster.mustKubectl(["get", "configmaps", "-o", "name"])).split("\n"));
  t.same(
    acknowledged.filter((name) => !stored.has(name)),
    [],
    "every acknowledged write is stored",
  );
  t.match(await scalesTo(5), "successfully", "`up` runs the release's data directory");
});
