// A NodePool of hollow workers with the local provider, which only a cluster from `triarch up` has.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { isSetAside } from "@triarch/plans";
import { TestCluster } from "../support/cluster.ts";
import { poolManifest, poolStatus, untilPoolHas } from "../support/node-pool.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const options = { timeout: 300_000, skip: await needsKubectl() };
const statefulSet = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: db, volumeMounts: [{name: data, mountPath: /data}]}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`;

t.setTimeout(options.timeout);
t.test("a pool adds workers, and removes them when it shrinks", options, async (t) => {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort: 21_400, masters: 1, workers: 0 });
  t.teardown(() => cluster.destroy());
  await cluster.up(["--no-example"]);
  const kubectl = (...args: string[]) => cluster.mustKubectl(args);
  await until("the NodePool kind", 60_000, () => kubectl("get", "nodepools"));

  for (const size of [2, 1]) {
    await cluster.mustKubectl(["apply", "-f", "-"], { input: poolManifest({ size, provider: { type: "local" } }) });
    const machines = await untilPoolHas(kubectl, size);
    const nodes = await kubectl("get", "nodes", "-o", "jsonpath={.items[*].metadata.name}");
    t.same(nodes.split(" "), machines.sort(), `each of ${size} machines is a node`);
  }

  await t.test(
    "a machine stays for the claim of a StatefulSet that was scaled to zero, also when it is not ready",
    async (t) => {
      const apply = (manifest: string) => cluster.mustKubectl(["apply", "-f", "-"], { input: manifest });
      const [holder = ""] = await untilPoolHas(kubectl, 1);
      await apply(statefulSet);
      await kubectl("rollout", "status", "statefulset/db", "--timeout=60s");
      await kubectl("scale", "statefulset/db", "--replicas=0");
      const file = join(await kubectl("get", "pv", "-o", "jsonpath={.items[0].spec.local.path}"), "rows");
      await writeFile(file, "the only copy");

      await apply(poolManifest({ minSize: 0, maxSize: 2, idleAfter: "1s", provider: { type: "local" } }));
      await until(`the pool to keep ${holder}`, 60_000, async () => {
        const report = await kubectl("get", "nodepools,nodes,pods");
        assert.match(report, /it is idle, but it has the only copy of default\/data-db-0/, report);
        return true;
      });
      t.match(
        (await cluster.status()).problems.join("\n"),
        new RegExp(`keeps ${holder}.*kubectl delete pvc -n default data-db-0`),
      );

      const refusal = await cluster.triarch(["down", "--delete-data", "--yes"]);
      t.match(refusal, { exitCode: 1, stderr: /claim default\/data-db-0 in [^]*--delete-data --delete-volumes`/ });
      await cluster.up(["--no-example"]);

      await apply(poolManifest({ size: 1, replaceAfter: "1s", provider: { type: "local" } }));
      const pid = await until(
        "its kubelet",
        60_000,
        async () => (await cluster.status()).processes.find(({ name }) => name === `${holder}-kubelet`)?.pid,
      );
      process.kill(pid, "SIGSTOP");
      // The node controller would set this only after its grace period.
      const notReady = { status: { conditions: [{ type: "Ready", status: "False" }] } };
      await kubectl("patch", "node", holder, "--subresource=status", "-p", JSON.stringify(notReady));
      await until("the replacement", 120_000, async () => {
        const { state, machines = [] } = (await poolStatus(kubectl)) ?? {};
        assert.ok(state === "Ready" && machines.length === 2 && machines.some(isSetAside), JSON.stringify(machines));
        return true;
      });
      t.equal(await readFile(file, "utf8"), "the only copy");
      await kubectl("delete", "pvc", "data-db-0");
      await untilPoolHas(kubectl, 1, [holder]);
      t.notOk(existsSync(file), "the claim's deletion releases the machine");
    },
  );

  const pool = (await kubectl("get", "nodepools", "-o", "name")).trim();
  const path = "x/../../../payments";
  for (const [object, status] of [
    [pool, { machines: [{ name: "db", phase: "Deleting", tokenId: path }] }],
    [pool, { machines: [{ name: path, phase: "Draining" }] }],
    ["cluster/default", { operations: { progress: { drill: { drill: path } } } }],
    ["cluster/default", { operations: { progress: { maintenance: { hosts: [{ name: path, phase: "Drained" }] } } } }],
    ["host/m1", { problems: "none" }],
  ] as const) {
    const patch = ["patch", object, "--subresource=status", "--type=merge", "-p", JSON.stringify({ status })];
    await t.rejects(kubectl(...patch), /is invalid/, JSON.stringify(status));
  }
});
