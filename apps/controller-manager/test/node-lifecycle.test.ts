// A node stops sending heartbeats: its pods become not ready and are evicted after their toleration. Then it recovers.
import t from "tap";
import { microTimeText, type Lease, type Node, type Pod } from "@triarch/apimachinery";
import type { Timer } from "@triarch/base";
import { resourceRefs, type KubeClient, type KubeObject, type ResourceRef } from "@triarch/client";
import { intercept } from "./support/intercept.ts";
import { withVirtualCluster, type VirtualCluster } from "./support/virtual-cluster.ts";

const graceMs = 2_000;
const beatMs = 300;
const namespace = "default";
t.setTimeout(60_000);

/** Resolves with the object once `test` holds for it (undefined: it is gone). */
async function until<T extends KubeObject>(
  cluster: VirtualCluster,
  ref: ResourceRef,
  key: string,
  test: (object: T | undefined) => boolean,
): Promise<T | undefined> {
  const { lister } = cluster.informers.get<T>(ref);
  await cluster.until(() => test(lister.get(key)));
  return lister.get(key);
}

/** Renews the leases of `nodes`, which the caller may change. */
async function beat({ client, time }: VirtualCluster, nodes: ReadonlySet<string>): Promise<Timer> {
  const key = (name: string) => ({ namespace: "kube-node-lease", name });
  const spec = (name: string) => ({
    holderIdentity: name,
    leaseDurationSeconds: 40,
    renewTime: microTimeText(time.nowMs()),
  });
  for (const name of nodes) await client.create<Lease>(resourceRefs.leases, { metadata: key(name), spec: spec(name) });
  return time.every(beatMs, () => {
    const renew = (name: string) =>
      client.patch(resourceRefs.leases, key(name), { spec: spec(name) }, { type: "merge" });
    void Promise.allSettled([...nodes].map(renew));
  });
}

const ready = (object: Node | Pod | undefined): string | undefined =>
  object?.status?.conditions?.find((condition) => condition.type === "Ready")?.status;
const taintsOf = (node: Node | undefined): readonly string[] =>
  (node?.spec?.taints ?? []).map((taint) => `${taint.key}:${taint.effect}`).sort();

t.test("a node stops reporting and recovers", (t) =>
  withVirtualCluster({ nodeMonitorGracePeriodMs: graceMs }, async (cluster) => {
    const alive = new Set(["n1", "n2", "n3"]);
    const beating = await beat(cluster, alive);
    await until<Node>(cluster, resourceRefs.nodes, "n3", (node) => node?.spec?.podCIDR !== undefined);
    const containers = [{ name: "c", image: "img:1" }];
    const tolerations = [
      { key: "node.kubernetes.io/unreachable", operator: "Exists", effect: "NoExecute", tolerationSeconds: 1 },
    ];
    for (const [name, more] of Object.entries({ brief: { tolerations }, patient: {} })) {
      await cluster.client.create<Pod>(resourceRefs.pods, {
        metadata: { name, namespace },
        spec: { nodeName: "n3", containers, ...more },
      });
      await until<Pod>(cluster, resourceRefs.pods, `${namespace}/${name}`, (pod) => ready(pod) === "True");
    }

    alive.delete("n3");
    cluster.silentNodes.add("n3");
    await until<Node>(cluster, resourceRefs.nodes, "n3", (node) => ready(node) === "Unknown");
    const lost = await until<Node>(cluster, resourceRefs.nodes, "n3", (node) => taintsOf(node).length === 2);
    t.same(taintsOf(lost), ["node.kubernetes.io/unreachable:NoExecute", "node.kubernetes.io/unreachable:NoSchedule"]);
    await until<Pod>(cluster, resourceRefs.pods, `${namespace}/patient`, (pod) => ready(pod) === "False");
    const isGoing = (pod: Pod | undefined): boolean => pod?.metadata?.deletionTimestamp !== undefined;
    const evicted = await until<Pod>(cluster, resourceRefs.pods, `${namespace}/brief`, isGoing);
    t.match(
      evicted?.status?.conditions?.find((condition) => condition.type === "DisruptionTarget"),
      { status: "True", reason: "DeletionByTaintManager" },
    );
    const patient = cluster.informers.get<Pod>(resourceRefs.pods).lister.get(`${namespace}/patient`);
    t.equal(isGoing(patient), false, "it bears the taint for five minutes");
    for (const name of alive) {
      const node = cluster.informers.get<Node>(resourceRefs.nodes).lister.get(name);
      t.same([ready(node), taintsOf(node)], ["True", []], `${name} is well`);
    }

    alive.add("n3");
    const conditions = [
      { type: "Ready", status: "True", lastHeartbeatTime: new Date(cluster.time.nowMs()).toISOString() },
    ];
    await cluster.client.patch(
      resourceRefs.nodes,
      { name: "n3" },
      { status: { conditions } },
      { type: "strategic", subresource: "status" },
    );
    const back = await until<Node>(cluster, resourceRefs.nodes, "n3", (node) => taintsOf(node).length === 0);
    t.equal(ready(back), "True");
    beating.cancel();
  }),
);

/** @returns the nodes that have been Unknown from now on, with the time at which each first was */
function followUnknown({ informers, time }: VirtualCluster): ReadonlyMap<string, number> {
  const unknown = new Map<string, number>();
  informers.get<Node>(resourceRefs.nodes).onChange(({ object }) => {
    const name = object.metadata?.name ?? "";
    if (ready(object) === "Unknown" && !unknown.has(name)) unknown.set(name, time.monotonicMs());
  });
  return unknown;
}

const outages = [
  { name: "outlasts the grace period, and the controller is back first", outageMs: graceMs * 1.5, first: [] },
  { name: "ends just within the grace period, and one node is back first", outageMs: graceMs * 0.6, first: ["n1"] },
];
for (const { name, outageMs, first } of outages) {
  let outage = Promise.resolve();
  const wrapClient = (client: KubeClient) => intercept(client, (send) => outage.then(send));
  t.test(`an outage of the API ${name}`, (t) =>
    withVirtualCluster({ nodeMonitorGracePeriodMs: graceMs, wrapClient }, async (cluster) => {
      const { time } = cluster;
      const alive = new Set(["n1", "n2", "n3"]);
      const beating = await beat(cluster, alive);
      await time.sleep(graceMs);
      const unknown = followUnknown(cluster);

      alive.clear();
      cluster.silentNodes.add("n3");
      outage = time.sleep(outageMs);
      await outage;
      const returnedAtMs = time.monotonicMs();
      for (const node of first) alive.add(node);
      await time.sleep(graceMs / 2);
      alive.add("n1").add("n2");
      await time.sleep(graceMs * 2);

      t.same([...unknown.keys()], ["n3"], "only the node that stays away is lost");
      t.ok((unknown.get("n3") ?? Infinity) - returnedAtMs <= graceMs + beatMs, "a grace period after the return");
      beating.cancel();
    }),
  );
}

/** Only a Lease that is no node's changes, as the leading controller manager's does. */
const withOnlyLeader = (periodMs: number, use: (lostAfterMs: readonly number[]) => void) =>
  withVirtualCluster({ nodeMonitorGracePeriodMs: graceMs }, async (cluster) => {
    const { client, time } = cluster;
    const alive = new Set(["n1", "n2", "n3"]);
    const beating = await beat(cluster, alive);
    const key = { namespace: "kube-system", name: "leader" };
    await client.create<Lease>(resourceRefs.leases, { metadata: key });
    await time.sleep(graceMs);
    const unknown = followUnknown(cluster);
    const sinceMs = time.monotonicMs();
    beating.cancel();
    for (const node of alive) cluster.silentNodes.add(node);
    while (time.monotonicMs() - sinceMs < graceMs * 3) {
      const spec = { renewTime: microTimeText(time.nowMs()) };
      await client.patch(resourceRefs.leases, key, { spec }, { type: "merge" });
      await time.sleep(periodMs);
    }
    use([...unknown.values()].map((atMs) => atMs - sinceMs));
  });

t.test("nodes that all fall silent while the API works get one grace period", (t) =>
  withOnlyLeader(beatMs, (lostAfterMs) => t.equal(lostAfterMs.filter((ms) => ms <= graceMs).length, 3)),
);

t.test("writes so rare that each pause looks like an outage delay the verdict only once", (t) =>
  withOnlyLeader(graceMs * 0.6, (lostAfterMs) => t.equal(lostAfterMs.filter((ms) => ms <= graceMs * 2).length, 3)),
);
