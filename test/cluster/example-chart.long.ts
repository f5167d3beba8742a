// examples/guestbook on containers: it installs, serves throughout the server drills, and keeps its data across a restart.
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import { findHelm } from "../../tools/test/client-programs.ts";
import { must, TestCluster, top } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";
import { needs, needsContainers, needsHelm, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const chart = join(top, "examples/guestbook");
const drills = ["leader-kill", "leader-hang", "quorum-loss", "rolling-restart"];
const upArguments = ["--no-example", "--resolv-conf", "/dev/null"];
const timeoutMs = 300_000;
const skip = (await needs(needsContainers(), needsKubectl())) || needsHelm("4");

async function visits(address: string, method: "GET" | "POST"): Promise<number> {
  const response = await fetch(`http://${address}/`, { method, signal: AbortSignal.timeout(30_000) });
  if (!response.ok) throw new Error(`HTTP ${response.status}: ${await response.text()}`);
  return ((await response.json()) as { visits: number }).visits;
}

/** Counts visits until `work` ends. @throws at the first request that fails */
async function visitDuring(address: string, work: Promise<unknown>): Promise<number> {
  const finished = work.then(() => true);
  for (let count = 1; ; count++) {
    await visits(address, "POST");
    if (await Promise.race([finished, delay(200, false)])) return count;
  }
}

t.setTimeout(6 * timeoutMs);
t.test("the example chart", { skip, timeout: 6 * timeoutMs }, async (t) => {
  if ((await runProgram("docker", ["image", "inspect", "triarch/guestbook:local"], {})).exitCode !== 0) {
    must("build-image.sh", await runProgram("sh", [join(chart, "build-image.sh")], { timeoutMs }));
  }
  const cluster = await TestCluster.create({ runtime: "docker", basePort: 20_600 });
  t.teardown(() => cluster.destroy());
  await cluster.up(upArguments);
  const env = { KUBECONFIG: cluster.kubeconfig, HOME: cluster.folder };
  const install = ["install", "demo", chart, "--wait", "--set", "web.maxReplicas=3,web.cpuUtilization=5"];
  must("helm install", await runProgram(findHelm(top, "4") ?? "helm", install, { env, timeoutMs }));
  const field = (object: string, path: string) =>
    until(
      `${object} ${path}`,
      timeoutMs,
      async () => (await cluster.mustKubectl(["get", object, "-o", `jsonpath={${path}}`])) || undefined,
    );
  const address = await field("service/demo-web", ".status.loadBalancer.ingress[0].ip");
  t.equal(await until("the web tier", timeoutMs, () => visits(address, "GET")), 0, "the migration has run");

  let total = 0;
  for (const drill of drills) {
    total += await visitDuring(address, cluster.mustTriarch(["drill", "run", drill], { timeoutMs }));
    t.equal(await visits(address, "GET"), total, `every request during ${drill} is served`);
  }
  const isScaled = async () => (await field("deployment/demo-web", ".status.readyReplicas")) === "3" || undefined;
  total += await visitDuring(address, until("the autoscaler", timeoutMs, isScaled));
  t.match(await cluster.mustKubectl(["top", "pods"]), /demo-db-0 +\d+m +\d+Mi/);
  t.match(await field("cronjob/demo-report", ".status.lastSuccessfulTime"), /Z$/);
  t.equal(await cluster.mustKubectl(["exec", "demo-db-0", "--", "redis-cli", "hlen", "nodes"]), "2\n", "the DaemonSet");

  await cluster.mustTriarch(["down"]);
  await cluster.up(upArguments);
  t.equal(await until("the web tier", timeoutMs, () => visits(address, "GET")), total, "the data is kept");
});
