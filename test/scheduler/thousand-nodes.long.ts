// The leader-kill drill on 1,000 hollow nodes that run 10,000 pods. HOLLOW_NODES sets another size, with ten pods per node.
import { loadavg } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import { isReady, type Lease } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { nameOf, nodeReadiness } from "@triarch/reconcile";
import { LargeCluster, podsPerNode, stepTimeoutMs } from "./large-cluster.ts";

const nodeCount = Number(process.env["HOLLOW_NODES"] ?? 1_000);
const podCount = podsPerNode * nodeCount;
/** Longer than the node monitor's grace period, so that a node that the drill silenced is noticed. */
const observationMs = 50_000;

t.setTimeout(4 * stepTimeoutMs);

t.test(`${nodeCount} nodes with ${podCount} pods survive the loss of the leader`, async (t) => {
  t.setTimeout(3 * stepTimeoutMs);
  await using resources = new AsyncDisposableStack();
  const large = await LargeCluster.start(resources, 27_800, (text) => t.comment(text));
  const { client, nodes, pods } = large;

  // Both watches run from the start, so they also catch a node or pod that fails under the load of the rollout.
  const failedNodes = new Set<string>();
  const disturbedPods = new Set<string>();
  nodes.onChange((event) => {
    if (event.type === "updated" && nodeReadiness(event.previous) === "True" && nodeReadiness(event.object) !== "True")
      failedNodes.add(nameOf(event.object));
  });
  pods.onChange((event) => {
    if (event.type === "deleted" || (event.type === "updated" && isReady(event.previous) && !isReady(event.object)))
      disturbedPods.add(nameOf(event.object));
  });
  await large.fill(nodeCount);

  const report = await large.drill("leader-kill");
  const drillEndedMs = Date.now();
  const { timeToLeaderMs, longestGapMs, controllersActMs, catchUpMs } = report;
  t.comment(JSON.stringify({ timeToLeaderMs, longestGapMs, controllersActMs, catchUpMs, loadAverage: loadavg()[0] }));
  t.ok(report.passed, "the drill passed", { checks: report.checks });
  await delay(observationMs);

  const { items: leases } = await client.list<Lease>(resourceRefs.leases, { namespace: "kube-node-lease" });
  const renewed = leases.filter(({ spec }) => Date.parse(spec?.renewTime ?? "") > drillEndedMs);
  t.equal(renewed.length, nodeCount, "every node renewed its Lease after the drill");
  t.strictSame([...failedNodes], [], "no node went NotReady");
  t.strictSame([...disturbedPods], [], "no pod was deleted or lost its readiness");
  t.equal(pods.lister.list().length, podCount, "no pod was added");
});
