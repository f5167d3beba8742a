// A NodePool with the local provider: it grows for pending pods, replaces a dead worker and drains an idle one.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { Node } from "@triarch/apimachinery";
import type { DrillReport } from "@triarch/drill";
import { TestCluster } from "../support/cluster.ts";
import { poolManifest, poolStatus, untilPoolHas } from "../support/node-pool.ts";
import { needs, needsContainers, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const timeout = 900_000;
const spec = {
  minSize: 0,
  maxSize: 2,
  provider: { type: "local" },
  zones: ["a", "b"],
  labels: { "node-role.kubernetes.io/web": "", tier: "web" },
  taints: [{ key: "tier", value: "web", effect: "PreferNoSchedule" }],
  replaceAfter: "3s",
  idleAfter: "5s",
};
const workload = `
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  replicas: 3
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      nodeSelector: { tier: web }
      terminationGracePeriodSeconds: 0
      containers:
        - { name: web, image: "triarch/busybox:local", command: [sleep, "3600"], ports: [{ containerPort: 80, hostPort: 8080 }] }
`;

t.setTimeout(timeout);
t.test("a local pool", { timeout, skip: await needs(needsContainers(), needsKubectl()) }, async (t) => {
  const cluster = await TestCluster.create({ runtime: "docker", basePort: 22_700, masters: 1, workers: 1 });
  t.teardown(() => cluster.destroy());
  await cluster.up(["--no-example", "--timing", "fast"]);
  const kubectl = (...args: string[]) => cluster.mustKubectl(args);
  const apply = (input: string) => cluster.mustKubectl(["apply", "-f", "-"], { input });
  await until("the NodePool kind", 60_000, () => apply(poolManifest(spec)));

  for (const [change, message] of [
    [{ size: 1 }, /either size, or minSize and maxSize/],
    [{ minSize: 3 }, /minSize exceeds maxSize/],
    [{ replaceAfter: "soon" }, /spec.replaceAfter/],
    [{ provider: { type: "exec", name: "../x" } }, /spec.provider.name/],
    [{ provider: { type: "exec", name: "x" } }, /provider cannot change/],
  ] as const)
    await t.rejects(apply(poolManifest({ ...spec, ...change })), message);

  await untilPoolHas(kubectl, 0);
  await apply(workload);
  const first = await untilPoolHas(kubectl, 2);
  const nodes = await Promise.all(first.map((name) => cluster.get<Node>("node", name)));
  t.strictSame(nodes.map(({ metadata }) => metadata?.labels?.["topology.kubernetes.io/zone"]).sort(), ["a", "b"]);
  t.has(nodes[0], { metadata: { labels: spec.labels }, spec: { taints: spec.taints } });
  await kubectl("scale", "deploy/web", "--replicas=2");
  await kubectl("rollout", "status", "deploy/web", "--timeout=100s");

  const drill = await cluster.triarch(["drill", "run", "worker-replace", "-o", "json"], { timeoutMs: 400_000 });
  const { checks, faults } = JSON.parse(drill.stdout) as DrillReport;
  t.strictSame(
    checks.filter(({ result }) => result !== "passed"),
    [],
    "the worker-replace drill",
  );
  const dead = first.find((name) => faults[0]?.target === `${name}-kubelet`) ?? "";
  const second = await untilPoolHas(kubectl, 2, [dead]);
  t.notMatch(await kubectl("get", "nodes"), dead);
  t.notOk(existsSync(join(cluster.dataDir, dead)), "its files are gone");
  await kubectl("rollout", "status", "deploy/web", "--timeout=100s");

  await cluster.mustTriarch(["down"]);
  await cluster.up(["--no-example"]);
  t.strictSame(await untilPoolHas(kubectl, 2), second, "the workers return after a restart");

  await kubectl("scale", "deploy/web", "--replicas=1");
  const [last = ""] = await untilPoolHas(kubectl, 1);
  await kubectl("create", "pdb", "web", "--selector=app=web", "--min-available=1");
  await kubectl("delete", "nodepool", "web", "--wait=false");
  await until("the budget to block the drain", 60_000, async () => {
    assert.match((await poolStatus(kubectl))?.message ?? "", new RegExp(`${last} is Draining: .*disruption budget`));
    return true;
  });
  await kubectl("delete", "pdb", "web");
  await kubectl("wait", "--for=delete", "nodepool/web", "--timeout=100s");
  t.equal((await kubectl("get", "nodes", "-o", "name")).trim(), "node/w1");
});
