// The alert rules and the dashboard's queries are valid PromQL over metrics that a cluster really exposes.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { Agent, request } from "undici";
import { parse, stringify } from "yaml";
import { hasCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import dashboard from "../deploy/monitoring/dashboard.json" with { type: "json" };
import { TestCluster, top } from "./support/cluster.ts";
import { runProgram } from "./support/command.ts";
import { needsKubectl } from "./support/requirements.ts";
import { until } from "./support/until.ts";

const alertsFile = join(top, "deploy/monitoring/alerts.yaml");
const alerts = parse(readFileSync(alertsFile, "utf8")) as { groups: { rules: { expr: string }[] }[] };
const queries = dashboard.panels.flatMap((panel) =>
  panel.targets.map(({ expr }) => expr.replace("$__rate_interval", "5m")),
);

t.test(
  "promtool accepts alerts and queries",
  { skip: !(await hasCommand("promtool", { platform })) && "needs promtool" },
  async (t) => {
    const rules = queries.map((expr, i) => ({ record: `panel${i}`, expr }));
    const folder = t.testdir({ "panels.yaml": stringify({ groups: [{ name: "panels", rules }] }) });
    const { exitCode, stderr } = await runProgram("promtool", [
      "check",
      "rules",
      alertsFile,
      join(folder, "panels.yaml"),
    ]);
    t.equal(exitCode, 0, stderr);
  },
);

/** A drill has series only once it has run. */
async function recordDrill(cluster: TestCluster): Promise<void> {
  const file = cluster.file("drill.json");
  writeFileSync(
    file,
    JSON.stringify({ apiVersion: "triarch.dev/v1alpha1", kind: "Drill", metadata: { name: "recorded" } }),
  );
  await until("the Drill kind", 60_000, () => cluster.mustKubectl(["apply", "-f", file]));
  const patch = JSON.stringify({ status: { history: [{ startedAt: "2026-01-01T00:00:00Z", result: "passed" }] } });
  await cluster.mustKubectl(["patch", "drill", "recorded", "--subresource=status", "--type=merge", "-p", patch]);
}

function writeNode(cluster: TestCluster): string {
  const file = cluster.file("node.json");
  writeFileSync(file, JSON.stringify({ apiVersion: "v1", kind: "Node", metadata: { name: "never-ready" } }));
  return file;
}

t.test("every metric in use is exposed", { skip: await needsKubectl() }, async (t) => {
  const basePort = 19_600;
  const cluster = await TestCluster.create({ runtime: "hollow", basePort, masters: 1, workers: 0 });
  t.teardown(() => cluster.destroy());
  await cluster.up(["--no-example"]);
  const [ca, cert, key] = await Promise.all(
    ["etcd-ca.crt", "etcd-client.crt", "etcd-client.key"].map((name) => cluster.readText(`pki/${name}`)),
  );
  const dispatcher = new Agent({ connect: { ca, cert, key } });
  t.teardown(() => dispatcher.destroy());
  await recordDrill(cluster);
  let exposed = await until("the drill's series", 60_000, async () => {
    const metrics = await cluster.mustKubectl(["get", "--raw", "/metrics"]);
    return metrics.includes('drill="recorded"') ? metrics : undefined;
  });
  // Only a cluster with a problem has a series of triarch_problems.
  await cluster.mustKubectl(["create", "-f", writeNode(cluster)]);
  exposed += await cluster.mustKubectl(["get", "--raw", "/metrics/problems"]);
  for (const origin of [`https://127.0.0.1:${basePort + 10}`, `http://127.0.0.1:${basePort + 40}`]) {
    exposed += await (await request(`${origin}/metrics`, { dispatcher })).body.text();
  }
  const expressions = [...queries, ...alerts.groups.flatMap((group) => group.rules.map(({ expr }) => expr))];
  const used = expressions.join(" ").match(/\btriarch_problems|\b[a-z]+(_[a-z]+){2,}/g) ?? [];
  t.ok(used.length > 20);
  t.strictSame(
    used.filter((name) => !new RegExp(`^${name}[ {]`, "m").test(exposed)),
    [],
  );
});
