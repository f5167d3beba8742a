// A NodePool of hollow workers with the local provider, which only a cluster from `triarch up` has.
import t from "tap";
import { TestCluster } from "../support/cluster.ts";
import { poolManifest, untilPoolHas } from "../support/node-pool.ts";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";

const options = { timeout: 300_000, skip: await needsKubectl() };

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
