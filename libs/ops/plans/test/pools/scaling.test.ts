import t from "tap";
import type { Node, Pod, PodSpec } from "@triarch/apimachinery";
import { idleMachines, machinesWanted, type ClusterView, type NodePool, type PoolMachine } from "../../src/index.ts";

const allocatable = { cpu: "4", memory: "8Gi", pods: "110" };
const node = (name: string): Node => ({
  metadata: { name, labels: { "kubernetes.io/hostname": name } },
  status: { allocatable },
});
const ownedBy = (kind: string) => [{ apiVersion: "apps/v1", kind, name: "owner", uid: "1", controller: true }];
let count = 0;

/** Without a `nodeName`, the scheduler has rejected it. */
function pod(cpu: string, spec: Partial<PodSpec> = {}, metadata: Pod["metadata"] = {}): Pod {
  return {
    metadata: {
      namespace: "a",
      name: `p${count++}`,
      labels: { app: "web" },
      ownerReferences: ownedBy("ReplicaSet"),
      ...metadata,
    },
    spec: { containers: [{ name: "c", resources: { requests: { cpu } } }], ...spec },
    status: { conditions: spec.nodeName ? [] : [{ type: "PodScheduled", status: "False", reason: "Unschedulable" }] },
  };
}

function view(nodes: readonly string[], pods: readonly Pod[], rest: Partial<ClusterView> = {}): ClusterView {
  const storage = { claims: [], volumes: [], storageClasses: [], csiNodes: [], csiDrivers: [], capacities: [] };
  return { nodes: nodes.map(node), pods, namespaces: [], budgets: [], ...storage, ...rest };
}

function pool(spec: Partial<NodePool["spec"]> = {}, machines: PoolMachine[] = [{ name: "n1", phase: "Ready" }]) {
  const template = machines.length === 0 ? undefined : { labels: {}, allocatable };
  const status = { desired: machines.length, ready: 1, state: "Ready", message: "", machines, template } as const;
  return {
    metadata: { name: "web" },
    spec: { minSize: 0, maxSize: 5, provider: { type: "local" }, ...spec },
    status,
  } satisfies NodePool;
}

const full = pod("4", { nodeName: "n1" });
const wanted = (target: NodePool, ...pods: Pod[]) => machinesWanted([target], view(["n1"], [full, ...pods])).get("web");

t.test("a pool grows by as many machines as pending pods fill", async (t) => {
  t.equal(wanted(pool(), pod("2"), pod("2"), pod("2"))?.length, 2);
  t.equal(wanted(pool({ maxSize: 2 }), pod("3"), pod("3"), pod("3"))?.length, 1, "within its bounds");
  const starting = pool({}, [
    { name: "n1", phase: "Ready" },
    { name: "n2", phase: "Joining" },
  ]);
  t.strictSame(wanted(starting, pod("2"), pod("2")), [], "a machine that is starting will take them");
  const daemon = pod("1", { nodeName: "n1" }, { ownerReferences: ownedBy("DaemonSet") });
  t.equal(wanted(pool(), daemon, pod("2"), pod("2"))?.length, 2, "DaemonSets take their share");
  t.equal(wanted(pool({}, []), pod("3"), pod("3"))?.length, 1, "the first machine shows how large they are");
});

t.test("it does not grow for a pod that would not fit", async (t) => {
  t.strictSame(wanted(pool(), pod("5")), []);
  t.strictSame(wanted(pool(), pod("1", { nodeSelector: { gpu: "yes" } })), []);
  t.strictSame(wanted(pool(), pod("1", { schedulerName: "other" })), []);
  t.strictSame(
    wanted(pool(), pod("1", { volumes: [{ name: "v", persistentVolumeClaim: { claimName: "none" } }] })),
    [],
  );
  const tainted = pool({ taints: [{ key: "gpu", effect: "NoSchedule" }], labels: { gpu: "yes" } });
  t.strictSame(wanted(tainted, pod("1")), []);
  t.equal(
    wanted(tainted, pod("1", { nodeSelector: { gpu: "yes" }, tolerations: [{ operator: "Exists" }] }))?.length,
    1,
  );
});

t.test("the scheduler's constraints choose the number and the zone", async (t) => {
  t.strictSame(
    wanted(pool({ zones: ["a", "b"] }), pod("1", { nodeSelector: { "topology.kubernetes.io/zone": "b" } })),
    ["b"],
  );
  const term = { topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels: { app: "web" } } };
  const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
  t.equal(wanted(pool(), pod("1", { affinity }), pod("1", { affinity }))?.length, 2);
});

t.test("a machine is idle if little is requested and its pods can move", async (t) => {
  const idle = (pods: Pod[], rest: Partial<ClusterView> = {}) => idleMachines(["n2"], view(["n1", "n2"], pods, rest));
  const on2 = { nodeName: "n2" };
  t.strictSame(idle([]), ["n2"]);
  t.strictSame(idle([pod("1", on2)]), ["n2"]);
  t.strictSame(idle([pod("2", on2)]), [], "half is requested");
  t.strictSame(idle([full, pod("1", on2)]), [], "no space elsewhere");
  t.strictSame(idle([full, pod("1", on2, { ownerReferences: ownedBy("DaemonSet") })]), ["n2"]);
  t.strictSame(idle([pod("1", on2, { ownerReferences: [] })]), [], "nothing would recreate it");
  const scratch = { ...on2, volumes: [{ name: "v", emptyDir: {} }] };
  t.strictSame(idle([pod("1", scratch)]), [], "local data");
  t.strictSame(
    idle([pod("1", scratch, { annotations: { "cluster-autoscaler.kubernetes.io/safe-to-evict": "true" } })]),
    ["n2"],
  );
  const budget = { metadata: { namespace: "a" }, spec: { selector: { matchLabels: { app: "web" } } } };
  t.strictSame(idle([pod("1", on2)], { budgets: [budget] }), [], "a budget allows no disruption");
});
