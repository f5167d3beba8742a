import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { HindsightCheck, summaryLine, watchdogText } from "../src/index.ts";
import { clusterOf, hostname, unreachable } from "./cluster.ts";

const cpus = (cpu: number) => ({ containers: [{ name: "c", resources: { requests: { cpu: `${cpu}` } } }] });

const tiedTo = (key: string, value: string) => ({
  nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key, operator: "In", values: [value] }] }] } },
});

function withEveryKind(settings: object = {}) {
  const cluster = clusterOf(settings);
  const { add, claim } = cluster;
  add("ReplicaSet", "spread", "n1 n2");
  add("ReplicaSet", "packed", "n1 n1");
  add("ReplicaSet", "elsewhere", "n2");
  add("ReplicaSet", "attached", "n1", claim("csi", { csi: { driver: "d" } }));
  add("ReplicaSet", "onePod", "n1", claim("nfs", { nfs: {} }, ["ReadWriteOncePod"]));
  add("StatefulSet", "db", "n1");
  add("StatefulSet", "local", "n1", claim("disk", { local: {}, ...tiedTo(hostname, "n1") }));
  add("StatefulSet", "patient", "n1", { tolerations: [{ ...unreachable, tolerationSeconds: 60 }] });
  add("ReplicaSet", "tolerant", "n1", { tolerations: [unreachable] });
  add("Job", "job", "n1", {}, { podReplacementPolicy: "Failed" });
  add("DaemonSet", "agent", "n1 n2 n3");
  add("Cluster", "postgres", "n1 n2");
  add("Pod", "bare", "n1");
  return cluster;
}

t.test("each kind of workload, with node failover", async (t) => {
  const { after, lossOf, run } = withEveryKind();
  t.same(after("n1"), {
    spread: "serves 5",
    agent: "serves 5",
    packed: "moves 25 colocated",
    attached: "moves 46 recovery",
    onePod: "moves 46 recovery",
    db: "moves 46",
    patient: "moves 85 toleration",
    local: "waits localData",
    tolerant: "waits toleration",
    job: "waits awaitsPod",
    bare: "waits noController",
    postgres: "unknown majority operator",
  });
  t.same([lossOf("n1").claims, lossOf("n2").claims], [[{ namespace: "a", name: "disk", size: "5Gi" }], []]);
  t.equal(
    summaryLine(run()),
    "if any one machine is lost, 2 of 13 workloads keep serving, 6 may be down for up to 85 s, 4 may stay down, 1 cannot be known, 1 claim has no second copy",
  );
  t.same(
    run("b").losses.flatMap(({ workloads, claims }) => [...workloads, ...claims]),
    [],
  );
});

t.test("without it, a terminating pod keeps its name, its attachment and its claim", async (t) => {
  t.has(withEveryKind({ nodeFailoverMs: undefined, guards: [] }).after("n1"), {
    packed: "moves 355 noFailover colocated",
    db: "waits noFailover",
    attached: "waits noFailover",
    onePod: "waits noFailover",
  });
});

t.test("servers, zones and witnesses", async (t) => {
  const { add, after, lossOf, state } = clusterOf({ count: 5, servers: ["n1", "n2", "n3"], zones: "abccc" });
  add("StatefulSet", "db", "n4");
  add("ReplicaSet", "web", "n3");
  t.same(after("n3"), { web: "moves 40" }, "a controller manager may have to take over");
  t.same(after("c"), { db: "waits noProof", web: "moves 90" }, "most nodes are lost, one at a time is evacuated");
  t.same([lossOf("").keepsQuorum, after("")], [false, { db: "waits selfFenced", web: "waits noQuorum" }]);
  state.servers[0]!.isUp = false;
  t.same(after("n3"), { web: "waits noQuorum" }, "the other nodes release each other");
  state.guards[3] = { ...state.guards[3], commitment: undefined, obstacle: "its port is closed" };
  t.match(lossOf("n4").workloads[0]?.causes[0]?.message, "its port is closed");
});

t.test("the scheduler decides on capacity, affinity, zones of volumes and preemption", async (t) => {
  const { add, claim, after, state } = clusterOf({ count: 2, zones: "ab" });
  const apart = [{ labelSelector: { matchLabels: { app: "apart" } }, topologyKey: hostname }];
  add("ReplicaSet", "apart", "n1 n2", {
    affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: apart } },
  });
  add("StatefulSet", "zonal", "n1", claim("disk", tiedTo("topology.kubernetes.io/zone", "a")));
  add("ReplicaSet", "important", "n1", { ...cpus(3), priority: 10 });
  add("ReplicaSet", "victim", "n2", { ...cpus(2), terminationGracePeriodSeconds: 30 });
  add("ReplicaSet", "first", "n1", cpus(1));
  add("ReplicaSet", "second", "n1", cpus(1));
  t.same(after("n1"), {
    apart: "serves 5 constraints",
    zonal: "unplaceable constraints",
    important: "moves 55",
    victim: "unplaceable preempted noCapacity",
    first: "unplaceable noCapacity race",
    second: "unplaceable noCapacity race",
  });
  state.opaqueSetting = "scheduler-arg";
  t.equal(after("n1")["first"], "unknown setting");
});

t.test("a webhook whose only backend is lost too", async (t) => {
  const { add, after, state } = clusterOf();
  add("ReplicaSet", "policy", "n1");
  add("ReplicaSet", "web", "n1");
  state.services.push({ metadata: { namespace: "a", name: "policy" }, spec: { selector: { app: "policy" } } });
  const rules = [{ operations: ["*"], apiGroups: [""], resources: ["pods"] }];
  const withWebhook = (fields: object) => {
    state.webhooks = [{ name: "w", rules, clientConfig: { service: { namespace: "a", name: "policy" } }, ...fields }];
    return after("n1");
  };
  t.same(withWebhook({}), { policy: "waits webhook", web: "waits webhook" });
  t.same(withWebhook({ objectSelector: { matchLabels: { app: "web" } } }), {
    policy: "moves 25",
    web: "moves 55 webhook",
  });
  t.same(withWebhook({ failurePolicy: "Ignore" }), { policy: "moves 45 webhook", web: "moves 45 webhook" });
});

t.test("a loss leaves no trace in the next", async (t) => {
  for (let seed = 1; seed <= 30; seed++) {
    const rng = seededRng(seed);
    // The only node of a zone is lost twice: as a machine, and after all machines as that zone.
    const { add, after } = clusterOf({ zones: "abc" });
    for (let index = 0; index < 6; index++)
      add(rng.int(2) ? "ReplicaSet" : "StatefulSet", `w${index}`, `n${1 + (index % 3)}`, {
        ...cpus(1 + rng.int(2)),
        priority: index ^ (seed % 8),
      });
    t.same(after("a"), after("n1"), `seed ${seed}`);
  }
});

t.test("only a forecast that was too hopeful fails in hindsight", async (t) => {
  const { lossOf, state } = withEveryKind();
  const check = new HindsightCheck(lossOf("n1"));
  const pods: Pod[] = state.pods;
  check.observe(pods, 30_000);
  check.observe(
    pods.map((pod) => (pod.metadata?.name === "db-0" ? { ...pod, spec: { ...pod.spec!, nodeName: "n2" } } : pod)),
    40_000,
  );
  t.has(Object.fromEntries(check.comparisons.map(({ workload, result }) => [workload.split("/")[1], result])), {
    spread: "passed",
    db: "passed",
    local: "passed",
    packed: "failed",
    patient: "skipped",
  });
});

t.test("a Job pauses after a lost pod, or fails", async (t) => {
  const { add, after } = clusterOf();
  add("Job", "retried", "n1", {}, { backoffLimit: 6 });
  add("Job", "once", "n1", {}, { backoffLimit: 0 });
  t.same(after("n1"), { retried: "moves 35", once: "waits jobFails" });
});

t.test("a full quota delays a successor, and an exceeded one rejects it", async (t) => {
  const { add, after, state } = clusterOf();
  add("ReplicaSet", "web", "n1", { ...cpus(1), terminationGracePeriodSeconds: 30 });
  add("StatefulSet", "db", "n2", cpus(1));
  const under = (name: string, limit: string) => {
    const hard = { [name]: limit };
    state.quotas = [
      { metadata: { namespace: "a", name: "q" }, spec: { hard }, status: { hard, used: { [name]: "2" } } },
    ];
    return [after("n1")["web"], after("n2")["db"]];
  };
  t.same(under("cpu", "3"), ["moves 25", "moves 46"]);
  t.same(under("cpu", "2"), ["moves 147 quota", "moves 46"]);
  t.same(under("count/pods", "2"), ["waits quota", "moves 46"], "a terminating pod keeps counting as an object");
  t.same(under("cpu", "1"), ["waits quota", "waits quota"]);
  t.same(under("memory", "9Gi"), ["waits quota", "waits quota"], "the pods are older than the duty to state it");
});

t.test("surviving replicas that may not be enough", async (t) => {
  const { add, after, state } = clusterOf();
  add("StatefulSet", "spread", "n1 n2 n3");
  add("StatefulSet", "lopsided", "n1 n1 n2");
  add("ReplicaSet", "led", "n1 n2 n3");
  state.services.push({ metadata: { namespace: "a", name: "rw" }, spec: { selector: { app: "led", index: "0" } } });
  t.same(after("n1"), { spread: "unknown members", lopsided: "unknown majority ordered", led: "unknown primary" });
  t.same(after("n2"), { spread: "unknown members", lopsided: "unknown members", led: "serves 5" });
  state.owners[0] = { metadata: { uid: "spread", ownerReferences: [{ kind: "Database", controller: true }] } };
  t.equal(after("n2")["spread"], "unknown members operator");
  state.services = [
    { metadata: { namespace: "a", name: "all" }, spec: { selector: { app: "led" }, publishNotReadyAddresses: true } },
  ];
  add("StatefulSet", "together", "n3 n3");
  add("EtcdCluster", "operated", "n3 n3 n2");
  t.has(after("n3"), {
    led: "unknown staleAddress",
    together: "unknown colocated coldStart ordered",
    operated: "unknown majority operator",
  });
});

t.test("what a StatefulSet does with a lost pod", async (t) => {
  const { add, after, state } = clusterOf();
  add("StatefulSet", "changed", "n1");
  add("StatefulSet", "ordered", "n2 n1");
  add("StatefulSet", "parallel", "n2 n1", {}, { podManagementPolicy: "Parallel" });
  add("StatefulSet", "cache", "n1", { volumes: [{ name: "data", emptyDir: {} }] });
  Object.assign(state.owners[0]!, { status: { updateRevision: "new" } });
  for (const pod of state.pods as Pod[]) if (pod.spec?.nodeName === "n2") Object.assign(pod, { status: {} });
  t.same(after("n1"), {
    changed: "unknown newTemplate",
    ordered: "waits ordered",
    parallel: "moves 46",
    cache: "moves 46 emptyDir",
  });
});

t.test("storage that depends on the cluster", async (t) => {
  const { add, claim, after, lossOf, run, state } = clusterOf();
  add("ReplicaSet", "onNode", "n2 n3", claim("export", { nfs: { server: "192.0.2.1" } }, ["ReadWriteMany"]));
  add("ReplicaSet", "outside", "n2", claim("filer", { nfs: { server: "192.0.2.99" } }));
  add("StatefulSet", "nfs", "n1");
  state.services.push({ metadata: { namespace: "a", name: "nfs" }, spec: { selector: { app: "nfs" } } });
  const volumeAttributes = { server: "nfs.a.svc.cluster.local" };
  add("ReplicaSet", "onPod", "n2", claim("share", { csi: { driver: "d", volumeAttributes } }));
  add("StatefulSet", "rare", "n1", claim("rare", { csi: { driver: "other" } }));
  t.same(after("n1"), {
    onNode: "waits fileServer",
    nfs: "moves 46",
    onPod: "unknown fileServer",
    rare: "unplaceable noDriver",
  });
  t.same(lossOf("n1").claims, [{ namespace: "a", name: "export", size: "5Gi" }]);
  t.same([run().drivers, run("b").drivers], [["d", "other"], []]);
});

t.test("no remedy gives data a second writer, and data that is left behind is named", async (t) => {
  const { add, claim, after, lossOf } = clusterOf();
  const hostPath = { volumes: [{ name: "v", hostPath: { path: "/data" } }] };
  add("ReplicaSet", "web", "n1");
  add("ReplicaSet", "db", "n1", claim("db", { nfs: {} }, ["ReadWriteMany"]));
  add("ReplicaSet", "pair", "n1 n1", claim("pair", { nfs: {} }));
  add("ReplicaSet", "loose", "n1", hostPath);
  add("ReplicaSet", "tied", "n1", { ...hostPath, nodeSelector: { [hostname]: "n1" } });
  t.same(Object.fromEntries(lossOf("n1").workloads.map(({ name, causes }) => [name, causes.at(-1)?.code])), {
    web: "oneReplica",
    db: "oneInstance",
    pair: "sharedClaim",
    loose: "oneInstance",
    tied: "oneInstance",
  });
  t.has(after("n1"), { loose: "waits localData leavesData", tied: "waits localData" });
});

t.test("a workload suffers with the API and with the Services that it names", async (t) => {
  const { add, after, state } = clusterOf();
  const naming = (value: string) => ({ containers: [{ name: "c", env: [{ name: "X", value }] }] });
  add("StatefulSet", "db", "n1", { serviceAccountName: "leader", ...naming("db-0.db") });
  add("ReplicaSet", "pool", "n2 n3", naming("postgres://app@db-0.db.a.svc:5432/app"));
  add("ReplicaSet", "web", "n2", { volumes: [{ name: "v", configMap: { name: "web" } }] });
  state.configTexts.set("a/web", 'upstream = "pool:6432"');
  add("ReplicaSet", "other", "n2", naming("/var/db db.example.com"));
  for (const name of ["db", "pool"])
    state.services.push({ metadata: { namespace: "a", name }, spec: { selector: { app: name } } });
  const dependents = { pool: "unknown dependency", web: "unknown dependency" };
  t.same([after("n1"), after("n3"), after("")], [{ db: "moves 46", ...dependents }, { pool: "serves 5" }, {}]);
  state.boundAccounts.push("a/leader");
  t.same([after(""), after("s1")], [{ db: "unknown needsApi", ...dependents }, {}]);
});

t.test("the nodes without a watchdog are named", async (t) => {
  const { state, run } = clusterOf();
  const guard = state.guards[1] as { commitment: object };
  guard.commitment = { ...guard.commitment, stopMs: 15_000 };
  t.same(run().nodesWithoutWatchdog, ["n1", "n3"]);
  t.match(watchdogText(run()), /no watchdog on n1, n3\. .*--watchdog-device softdog/);
  state.guards = [];
  t.equal(watchdogText(run()), undefined, "without node failover");
});

t.test("between distant servers, a move takes longer", async (t) => {
  t.has(withEveryKind({ distanceMs: 150 }).after("n1"), {
    spread: "serves 5",
    packed: "moves 34 colocated",
    db: "moves 55",
  });
});
