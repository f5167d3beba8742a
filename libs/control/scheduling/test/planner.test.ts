// What the recorded decisions do not cover: sampling, disruption budgets, volumes and plugin arguments.
import t from "tap";
import {
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type PodSpec,
  volumeAnnotations,
} from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import {
  ClusterCache,
  defaultProfile,
  emptyListers,
  type Listers,
  Planner,
  type PluginArgs,
} from "@triarch/scheduling";

const zone = "topology.kubernetes.io/zone";
const inZone1 = { nodeSelectorTerms: [{ matchExpressions: [{ key: zone, operator: "In" as const, values: ["z1"] }] }] };

function pod(app: string, spec: Partial<PodSpec> = {}, cpu = "1"): Pod {
  return {
    metadata: { namespace: "ns", labels: { app } },
    spec: { containers: [{ name: "c", resources: { requests: { cpu } } }], ...spec },
  };
}

/** Nodes n0, n1, ... with four CPUs; the first half is in zone z0, the rest in z1. */
function cluster(listers: Partial<Listers> = {}, size = 2) {
  const cache = new ClusterCache();
  for (let i = 0; i < size; i++) {
    cache.setNode({
      metadata: { name: `n${i}`, labels: { [zone]: i < size / 2 ? "z0" : "z1" } },
      status: { allocatable: { cpu: "4", pods: "9" } },
    });
  }
  const planner = new Planner(cache, { ...emptyListers, ...listers }, seededRng(1));
  const plan = (incoming: Pod, args?: Partial<PluginArgs>) =>
    planner.plan("incoming", incoming, { ...defaultProfile, args: { ...defaultProfile.args, ...args } });
  const feasible = (incoming: Pod, args?: Partial<PluginArgs>) => {
    const result = plan(incoming, args);
    return result.kind === "node" ? result.feasible.map(({ name }) => name) : [result.message];
  };
  return { cache, plan, feasible };
}

t.test("samples cover the zones evenly and rotate through all nodes", async (t) => {
  const { feasible } = cluster({}, 1_000);
  const samples = [0, 1, 2].map(() => feasible(pod("a")));
  t.same(
    samples.map((names) => [names.length, names.filter((name) => Number(name.slice(1)) < 500).length]),
    Array(3).fill([420, 210]),
  );
  t.equal(new Set(samples.flat()).size, 1_000);
});

t.test("preemption takes the lowest priority, unless a budget protects it", async (t) => {
  for (const [disruptionsAllowed, key] of [
    [1, "db"],
    [0, "web"],
  ] as const) {
    const status = { disruptionsAllowed, currentHealthy: 1, desiredHealthy: 1, expectedPods: 1 };
    const { cache, plan } = cluster({
      disruptionBudgets: () => [{ spec: { selector: { matchLabels: { app: "db" } } }, status }],
    });
    cache.setPod("db", pod("db", { priority: 1 }, "4"), "n0");
    cache.setPod("web", pod("web", { priority: 2 }, "4"), "n1");
    const found = `found a potential placement for pod on node ${key === "db" ? "n0" : "n1"}, preempting 1 victims`;
    t.has(plan(pod("a", { priority: 3 })), {
      preemption: { victims: [{ key }] },
      message: `0/2 nodes are available: 2 Insufficient cpu. preemption: ${found}`,
    });
  }
});

t.test("pod-level requests count, and a huge request leaves no trace", async (t) => {
  const { cache, feasible } = cluster();
  cache.setPod("a", pod("a", { resources: { requests: { cpu: "3001m" } } }), "n0");
  cache.setPod("huge", pod("huge", {}, "8P"), "n0");
  cache.removePod("huge");
  t.same([feasible(pod("b")), feasible(pod("b", {}, "999m"))], [["n1"], ["n0", "n1"]]);
});

t.test("volumes restrict the nodes", async (t) => {
  const user = pod("a", { volumes: [{ name: "v", persistentVolumeClaim: { claimName: "c" } }] });
  const bound: PersistentVolumeClaim = {
    metadata: { annotations: { [volumeAnnotations.bindCompleted]: "yes" } },
    spec: { volumeName: "v", accessModes: ["ReadWriteOncePod"] },
  };
  const boundTo = (volume: PersistentVolume) => ({ claim: () => bound, volume: () => volume });
  const storageClass = { provisioner: "csi", volumeBindingMode: "WaitForFirstConsumer" } as const;
  const delayed = { claim: () => ({}), storageClass: () => storageClass };
  const cases: Record<string, Partial<Listers>> = {
    "node affinity": boundTo({ spec: { nodeAffinity: { required: inZone1 } } }),
    "zone label": boundTo({ metadata: { labels: { [zone]: "z1__z2" } } }),
    "selected node": {
      ...delayed,
      claim: () => ({ metadata: { annotations: { [volumeAnnotations.selectedNode]: "n1" } } }),
    },
    "allowed topologies": {
      ...delayed,
      storageClass: () => ({
        ...storageClass,
        allowedTopologies: [{ matchLabelExpressions: [{ key: zone, values: ["z1"] }] }],
      }),
    },
    "storage capacity": {
      ...delayed,
      csiDriver: () => ({ spec: { storageCapacity: true } }),
      capacitiesOfClass: () => [
        { storageClassName: "", capacity: "1Gi", nodeTopology: { matchLabels: { [zone]: "z1" } } },
      ],
    },
    "a driver that must be installed": {
      ...delayed,
      csiDriver: () => ({ spec: { preventPodSchedulingIfMissing: true } }),
      csiNode: (nodeID) => (nodeID === "n1" ? { spec: { drivers: [{ name: "csi", nodeID }] } } : undefined),
    },
    "a volume that is still attached": {
      ...delayed,
      csiNode: (nodeID) => ({ spec: { drivers: [{ name: "csi", nodeID, allocatable: { count: 1 } }] } }),
      attachments: (nodeName) =>
        nodeName === "n0" ? [{ spec: { attacher: "csi", nodeName, source: { persistentVolumeName: "old" } } }] : [],
    },
    "volume count": {
      ...delayed,
      csiNode: (nodeID) => ({
        spec: { drivers: [{ name: "csi", nodeID, allocatable: { count: Number(nodeID === "n1") } }] },
      }),
    },
  };
  for (const [name, listers] of Object.entries(cases)) t.same(cluster(listers).feasible(user), ["n1"], name);
  t.match(cluster().feasible(user), ['0/2 nodes are available: persistentvolumeclaim "c" not found.']);
  t.match(cluster({ claim: () => ({}) }).feasible(user), ["unbound immediate"]);
  const shared = cluster({ ...boundTo({}), claimUsers: () => ["first"] });
  shared.cache.setPod("first", user, "n0");
  t.match(shared.feasible(user), ["ReadWriteOncePod"]);
});

t.test("plugin arguments take effect", async (t) => {
  const { cache, plan, feasible } = cluster({ ownerSelector: () => ({ matchLabels: { app: "a" } }) });
  cache.setPod("a", pod("a"), "n0");
  t.same(feasible(pod("a"), { addedAffinity: { requiredDuringSchedulingIgnoredDuringExecution: inZone1 } }), ["n1"]);
  const ownerReferences = [{ apiVersion: "apps/v1", kind: "ReplicaSet", name: "a", uid: "1", controller: true }];
  const owned = { ...pod("a"), metadata: { ...pod("a").metadata, ownerReferences } };
  t.same(
    feasible(owned, { defaultConstraints: [{ topologyKey: zone, maxSkew: 1, whenUnsatisfiable: "DoNotSchedule" }] }),
    ["n1"],
  );
  t.same(feasible(pod("a", { overhead: { "example.com/gpu": "1" } }), { ignoredResourceGroups: ["example.com"] }), [
    "n0",
    "n1",
  ]);
  const shape = [
    { utilization: 0, score: 2 },
    { utilization: 40, score: 10 },
  ];
  const ratio = plan(pod("a"), {
    scoringStrategy: { ...defaultProfile.args.scoringStrategy, type: "RequestedToCapacityRatio", shape },
  });
  t.same(ratio.kind === "node" && ratio.pluginScores.get("NodeResourcesFit"), [100, 70]);
});

t.test("a pod with a certificate source waits for a kubelet that has it", async (t) => {
  const { cache, feasible } = cluster({}, 0);
  const setNode = (name: string, kubeletVersion: string) =>
    cache.setNode({
      metadata: { name },
      status: { allocatable: { cpu: "4", pods: "9" }, nodeInfo: { kubeletVersion } as never },
    });
  const projecting = (source: object) => pod("a", { volumes: [{ name: "v", projected: { sources: [source] } }] });
  setNode("old", "v1.36.3");
  t.strictSame(feasible(projecting({ configMap: { name: "c" } })), ["old"]);
  t.match(feasible(projecting({ clusterTrustBundle: { path: "ca" } })), [/1 node\(s\) had a kubelet older than 1.37/]);
  setNode("new", "v1.37.2");
  setNode("other", "fake");
  t.strictSame(feasible(projecting({ podCertificate: {} })).toSorted(), ["new", "other"]);
});

t.test("nodes are scored by the share of their storage that the claims take", async (t) => {
  const volumes = ["c1", "c2"].map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
  const { plan } = cluster({
    claim: () => ({ spec: { resources: { requests: { storage: "1Gi" } } } }),
    storageClass: () => ({ provisioner: "csi", volumeBindingMode: "WaitForFirstConsumer" }),
    csiDriver: () => ({ spec: { storageCapacity: true } }),
    capacitiesOfClass: () =>
      Object.entries({ z0: "4Gi", z1: "20Gi" }).map(([name, capacity]) => ({
        storageClassName: "",
        capacity,
        nodeTopology: { matchLabels: { [zone]: name } },
      })),
  });
  const outcome = (args?: Partial<PluginArgs>) => {
    const result = plan(pod("a", { volumes }), args);
    return result.kind === "node" && [result.nodeName, result.pluginScores.get("VolumeBinding")];
  };
  t.same(outcome(), ["n1", [50, 90]]);
  const volumeShape = [0, 100].map((utilization) => ({ utilization, score: utilization / 10 }));
  t.same(outcome({ volumeShape }), ["n0", [50, 10]]);
});

t.test("the image of a volume counts like that of a container", async (t) => {
  const { cache, plan } = cluster();
  const images = [{ names: ["model:1"], sizeBytes: 800_000_000 }];
  cache.setNode({ metadata: { name: "n1" }, status: { allocatable: { cpu: "4", pods: "9" }, images } });
  const result = plan(pod("a", { volumes: [{ name: "v", image: { reference: "model:1" } }] }));
  t.same(result.kind === "node" && [result.nodeName, result.pluginScores.get("ImageLocality")?.toSorted()], [
    "n1",
    [0, 18],
  ]);
});

t.test("the pods of a held namespace wait", async (t) => {
  const { cache, feasible } = cluster();
  cache.setNamespace("ns", { "triarch.dev/held": "true" });
  t.match(feasible(pod("a")), [/kubectl label namespace ns triarch.dev\/held-/]);
  cache.setNamespace("ns", {});
  t.equal(feasible(pod("a")).length, 2);
});

const many = <T>(count: number, itemOf: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => itemOf(i));
const repelling = (count: number): Partial<PodSpec> => {
  const terms = many(count, (i) => ({
    topologyKey: zone,
    labelSelector: { matchExpressions: [{ key: `k${i}`, operator: "DoesNotExist" }] },
  }));
  return { affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: terms } } };
};

t.test("a bound pod with more terms than there are cached counters keeps its counters", async (t) => {
  const { cache, feasible } = cluster();
  cache.setPod("ns/wide", pod("wide", repelling(2_000)), "n0");
  const counters = () => [...cache.index.terms.values()].map(({ counter }) => counter);
  t.same(feasible(pod("a")), ["n1"]);
  const before = counters();
  t.same(feasible(pod("a")), ["n1"]);
  t.ok(counters().every((counter, i) => counter !== undefined && counter === before[i]));
  cache.removePod("ns/wide");
  t.same(feasible(pod("a")), ["n0", "n1"]);
});

t.test("a pod whose rules multiply is deferred, and past the final limit it is told why it cannot run", async (t) => {
  const { cache, plan } = cluster({}, 20);
  const constraints = (count: number): Partial<PodSpec> => ({
    topologySpreadConstraints: many(count, (i) => ({
      maxSkew: 1,
      topologyKey: `t${i}`,
      whenUnsatisfiable: "ScheduleAnyway",
    })),
  });
  const quickly = (incoming: Pod) =>
    new Planner(cache, emptyListers, seededRng(1)).plan("a", incoming, defaultProfile, 1);
  t.match(quickly(pod("a", constraints(20))), { kind: "node" });
  t.match(quickly(pod("a", repelling(500))), { code: "searchLimit" });
  t.match(plan(pod("a", repelling(500))), { kind: "node" });
  t.match(plan(pod("a", constraints(2_000))), { code: "constraints", message: /take too long to evaluate/ });
});
