// The failover controllers with their own role, against an API server. The test stands in for kubelets and guards.
import t from "tap";
import {
  guardLeaseName,
  managedAttachAnnotation,
  microTimeText,
  rosterName,
  type ConfigMap,
  type Event,
  type Lease,
  type Node,
  type Pod,
  type VolumeAttachment,
} from "@triarch/apimachinery";
import { resourceRefs, type KubeClient, type KubeObject, type ResourceRef, type WatchOptions } from "@triarch/client";
import { failoverCondition, rosterOf, withGuardRecord } from "@triarch/failover";
import { hasEnded, isBeingDeleted, nameOf } from "@triarch/reconcile";
import { addNode } from "./support/nodes.ts";
import { preparePictures } from "./support/picture-facts.ts";
import { withVirtualCluster, type VirtualCluster } from "./support/virtual-cluster.ts";

const namespace = "default";
const { nodes, pods, leases, events, configMaps, volumeAttachments } = resourceRefs;
const status = { type: "merge", subresource: "status" } as const;
const unreachable = { key: "node.kubernetes.io/unreachable", operator: "Exists", effect: "NoExecute" };

function prepare(informers: VirtualCluster["informers"]): void {
  preparePictures(informers);
  for (const ref of [volumeAttachments, events, configMaps]) informers.get(ref);
}

/** The controllers' watches miss the changes of the Leases of these nodes. */
function missingLeases(client: KubeClient, unwatched: ReadonlySet<string>): KubeClient {
  return {
    ...client,
    async *watch<T extends KubeObject>(ref: ResourceRef, options: WatchOptions) {
      for await (const event of client.watch<T>(ref, options)) {
        const name = nameOf(event.object);
        const isMissed = [...unwatched].some((node) => name === node || name === guardLeaseName(node));
        if (ref.resource !== leases.resource || !isMissed) yield event;
      }
    },
  };
}

/** Nodes n1 to nCOUNT renew both of their Leases until they are silent. Pods that prefer nothing begin on n1. */
async function withNodes(
  count: number,
  nodeFailoverMs: number | undefined,
  use: (lab: ReturnType<typeof labOf> & { unwatched: Set<string> }) => Promise<void>,
) {
  const unwatched = new Set<string>();
  const options = {
    prepare,
    wrapClient: (client: KubeClient) => missingLeases(client, unwatched),
    heartbeats: "outdated" as const,
    nodeMonitorGracePeriodMs: 40_000,
    controllerOptions: { nodeFailoverMs },
  };
  await withVirtualCluster(options, async (cluster) => {
    const { client, informers, time, until } = cluster;
    const names = Array.from({ length: count }, (_, index) => `n${index + 1}`);
    for (const name of names.slice(3)) await addNode(client, time, name);
    for (const name of names) {
      await client.patch(
        nodes,
        { name },
        { status: { addresses: [{ type: "InternalIP", address: "127.0.0.1" }] } },
        status,
      );
      await client.patch(
        nodes,
        { name },
        { metadata: { annotations: { [managedAttachAnnotation]: "true" } } },
        { type: "merge" },
      );
    }
    const lab = labOf(cluster);
    const renewals = time.every(
      2_000,
      () => void Promise.allSettled(names.filter((name) => !cluster.silentNodes.has(name)).map(lab.renew)),
    );
    await until(() => informers.get(resourceRefs.serviceAccounts).lister.get("default/default") !== undefined);
    await time.sleep(6_000);
    await use({ ...lab, unwatched }).finally(() => renewals.cancel());
  });
}

function labOf(cluster: VirtualCluster) {
  const { client, informers, time } = cluster;
  const runs = new Map<string, string>();
  const unguarded = new Set<string>();
  const renewals = new Map<string, number>();
  const apply = (lease: Lease) =>
    client.patch(
      leases,
      lease.metadata as { name: string },
      { apiVersion: "coordination.k8s.io/v1", kind: "Lease", ...lease },
      { type: "apply", force: true },
    );
  const podsOf = (app: string) =>
    informers
      .get<Pod>(pods)
      .lister.list()
      .filter((pod) => pod.metadata?.labels?.["app"] === app);
  return {
    ...cluster,
    runs,
    unguarded,
    renew: async (node: string) => {
      const spec = { renewTime: microTimeText(time.nowMs()) };
      const roster = rosterOf(informers.get<ConfigMap>(configMaps).lister.get(`kube-system/${rosterName}`));
      const commitment = roster && {
        rosterId: roster.id,
        generation: roster.generation,
        witnessesNeeded: Math.ceil(roster.nodeCount / 2),
        leaseMs: 20_000,
        stopMs: 5_000,
        kept: [],
      };
      renewals.set(node, (renewals.get(node) ?? 0) + 1);
      const record = { node, run: runs.get(node) ?? "first", renewal: renewals.get(node)!, port: 1, commitment };
      await apply({ metadata: { namespace: "kube-node-lease", name: node }, spec });
      if (unguarded.has(node)) return;
      await apply(
        withGuardRecord({ metadata: { namespace: "kube-system", name: guardLeaseName(node) }, spec }, record),
      );
    },
    /** Its one pod is bound to n1, and its next to n2. */
    deploy: async (kind: "replicaSets" | "statefulSets" | "jobs", app: string, podSpec: object = {}) => {
      const template = (nodeName: string) => ({
        metadata: { labels: { app } },
        spec: {
          containers: [{ name: "c", image: "img:1" }],
          ...(kind === "jobs" ? { restartPolicy: "Never" } : { nodeName }),
          ...podSpec,
        },
      });
      const rest =
        kind === "jobs"
          ? {}
          : {
              selector: { matchLabels: { app } },
              ...(kind === "statefulSets" && { updateStrategy: { type: "OnDelete" } }),
            };
      await client.create(resourceRefs[kind], {
        metadata: { namespace, name: app },
        spec: { ...rest, template: template("n1") },
      });
      await cluster.until(() => podsOf(app)[0]?.status?.phase === "Running");
      if (kind !== "jobs")
        await client.patch(
          resourceRefs[kind],
          { namespace, name: app },
          { spec: { template: template("n2") } },
          { type: "merge" },
        );
    },
    nodesOf: (app: string) =>
      podsOf(app)
        .filter((pod) => !isBeingDeleted(pod) && !hasEnded(pod))
        .map((pod) => pod.spec?.nodeName)
        .join(),
    conditionOf: (name: string) => failoverCondition(informers.get<Node>(nodes).lister.get(name) ?? {}),
    hasEvent: (reason: string) =>
      informers
        .get<Event>(events)
        .lister.list()
        .some((event) => event.reason === reason),
    /** @returns the seconds from now until the condition holds */
    secondsUntil: async (condition: () => boolean) => {
      const startMs = time.monotonicMs();
      await cluster.until(condition);
      return (time.monotonicMs() - startMs) / 1_000;
    },
  };
}

async function createClaim(client: VirtualCluster["client"], source: object): Promise<void> {
  const [accessModes, size] = [["ReadWriteOnce"], { storage: "1Gi" }];
  await client.create(resourceRefs.persistentVolumes, {
    metadata: { name: "disk" },
    spec: { accessModes, capacity: size, ...source },
  });
  await client.create(resourceRefs.persistentVolumeClaims, {
    metadata: { namespace, name: "data" },
    spec: { accessModes, storageClassName: "", resources: { requests: size } },
  });
}

const claimed = { volumes: [{ name: "v", persistentVolumeClaim: { claimName: "data" } }] };
const local = { volumes: [{ name: "v", hostPath: { path: "/data" } }] };
t.setTimeout(170_000);

await t.test("each kind of pod leaves a lost machine in its time, or stays", { timeout: 120_000 }, (t) =>
  withNodes(
    3,
    10_000,
    async ({ client, informers, time, until, silentNodes, deploy, nodesOf, conditionOf, hasEvent, secondsUntil }) => {
      await createClaim(client, { csi: { driver: "d.example.com", volumeHandle: "1" } });
      await deploy("jobs", "job");
      await deploy("replicaSets", "web");
      await deploy("replicaSets", "patient", { tolerations: [{ ...unreachable, tolerationSeconds: 300 }] });
      await deploy("statefulSets", "db", claimed);
      await deploy("statefulSets", "slow", { tolerations: [{ ...unreachable, tolerationSeconds: 40 }] });
      await deploy("statefulSets", "local", local);
      const attached = () => informers.get<VolumeAttachment>(volumeAttachments).lister.list();
      await until(() => attached().length === 1);
      await client.patch(volumeAttachments, { name: nameOf(attached()[0]!) }, { status: { attached: true } }, status);
      await client.patch(
        nodes,
        { name: "n1" },
        { status: { volumesInUse: ["kubernetes.io/csi/d.example.com^1"] } },
        status,
      );
      t.equal(nodesOf("job"), "n1");

      silentNodes.add("n1");
      const [web, job, db, volume, slow] = await Promise.all(
        [
          () => nodesOf("web") === "n2",
          () => /^n[23]$/.test(nodesOf("job")),
          () => nodesOf("db") === "n2",
          () => attached()[0]?.spec.nodeName === "n2",
          () => nodesOf("slow") === "n2",
        ].map(secondsUntil),
      );
      t.ok(web! >= 8 && web! < 15 && job! < 20, `the stateless pods, after ${web} and ${job} s`);
      t.ok(
        db! >= 25 && db! < 35 && volume! >= 25 && volume! < 40,
        `the StatefulSet's pod and its volume, after ${db} and ${volume} s`,
      );
      t.ok(slow! >= 48, `a pod with its own toleration, after ${slow} s`);
      t.same([nodesOf("patient"), nodesOf("local")], ["n1", "n1"]);
      await time.sleep(2_000);
      t.match(conditionOf("n1"), { reason: "Fenced", message: /^default.local-0 must wait for this machine/ });
      t.ok(hasEvent("WaitingForMachine"));

      silentNodes.delete("n1");
      await until(
        () =>
          conditionOf("n1")?.status !== "True" && !informers.get<Node>(nodes).lister.get("n1")?.spec?.taints?.length,
      );
    },
  ),
);

await t.test("nothing that needs a proof moves after a witness may have released the node", { timeout: 120_000 }, (t) =>
  withNodes(
    3,
    10_000,
    async ({ time, until, silentNodes, runs, deploy, nodesOf, conditionOf, changeLeader, hasEvent }) => {
      await deploy("statefulSets", "db");
      silentNodes.add("n1");
      await time.sleep(9_000);
      runs.set("n2", "second");
      await changeLeader();
      await until(() => conditionOf("n1")?.reason === "NoProof" && hasEvent("NotFenced"));
      t.equal(
        conditionOf("n1")?.message,
        "default/db-0 cannot move, because other nodes may have allowed it to keep its pods",
      );
      await time.sleep(10_000);
      t.equal(nodesOf("db"), "n1");
    },
  ),
);

await t.test(
  "the loss of most nodes moves nothing early, and that of several is spread out",
  { timeout: 120_000 },
  (t) =>
    withNodes(6, 10_000, async ({ informers, time, silentNodes, secondsUntil }) => {
      const evicting = () =>
        informers
          .get<Node>(nodes)
          .lister.list()
          .filter(({ spec }) => spec?.taints?.some(({ effect }) => effect === "NoExecute")).length;
      for (const name of ["n1", "n2", "n3", "n4"]) silentNodes.add(name);
      await time.sleep(25_000);
      t.equal(evicting(), 0);
      silentNodes.clear();
      await time.sleep(5_000);
      for (const name of ["n1", "n2"]) silentNodes.add(name);
      const [first = 0, second = 0] = await Promise.all([1, 2].map((count) => secondsUntil(() => evicting() >= count)));
      t.ok(first < 15 && second - first >= 9, `after ${first} and ${second} s`);
    }),
);

await t.test("without the setting, a pod on a local volume is reported and nothing moves", { timeout: 120_000 }, (t) =>
  withNodes(3, undefined, async ({ silentNodes, deploy, nodesOf, conditionOf, hasEvent, secondsUntil }) => {
    await deploy("replicaSets", "web");
    await deploy("statefulSets", "local", local);
    silentNodes.add("n1");
    t.ok((await secondsUntil(() => hasEvent("WaitingForMachine"))) >= 38);
    t.match(conditionOf("n1"), { reason: "Off", message: /local-0 must wait/ });
    t.equal(nodesOf("web"), "n1");
  }),
);

await t.test("a short toleration replaces no single writer without a proof", { timeout: 120_000 }, (t) =>
  withNodes(3, 10_000, async ({ client, time, until, silentNodes, runs, deploy, nodesOf, conditionOf }) => {
    await createClaim(client, { nfs: { server: "nfs.example.com", path: "/" } });
    await deploy("replicaSets", "writer", { ...claimed, tolerations: [{ ...unreachable, tolerationSeconds: 0 }] });
    silentNodes.add("n1");
    await time.sleep(9_000);
    runs.set("n2", "second");
    await until(() => conditionOf("n1")?.reason === "NoProof");
    t.equal(nodesOf("writer"), "n1");
    const taints = [{ key: "node.kubernetes.io/out-of-service", effect: "NoExecute" }];
    await client.patch(nodes, { name: "n1" }, { spec: { taints } }, { type: "merge" });
    await until(() => nodesOf("writer") === "n2");
  }),
);

await t.test("a single writer that also writes to a hostPath stays on its lost machine", { timeout: 120_000 }, (t) =>
  withNodes(3, 10_000, async ({ client, time, until, silentNodes, deploy, nodesOf, conditionOf }) => {
    await createClaim(client, { nfs: { server: "nfs.example.com", path: "/" } });
    const volumes = [...claimed.volumes, { name: "h", hostPath: { path: "/data" } }];
    await deploy("replicaSets", "writer", { volumes, tolerations: [{ ...unreachable, tolerationSeconds: 0 }] });
    silentNodes.add("n1");
    await until(() => conditionOf("n1")?.reason === "Fenced");
    await time.sleep(10_000);
    t.equal(nodesOf("writer"), "n1");
  }),
);

await t.test("a single writer has no successor until its node confirms its end", { timeout: 120_000 }, (t) =>
  withNodes(3, 10_000, async ({ client, informers, time, until, unreadyNodes, deploy, nodesOf, hasEvent }) => {
    await createClaim(client, { nfs: { server: "nfs.example.com", path: "/" } });
    const tolerations = [{ ...unreachable, key: "node.kubernetes.io/not-ready", tolerationSeconds: 0 }];
    await deploy("replicaSets", "writer", { ...claimed, tolerations });
    await deploy("replicaSets", "web", { tolerations });
    const [writer] = informers
      .get<Pod>(pods)
      .lister.list()
      .filter((pod) => nameOf(pod).startsWith("writer"));
    const key = { namespace, name: nameOf(writer!) };
    // As with a runtime that hangs, the pod stays while it is being deleted.
    await client.patch(pods, key, { metadata: { annotations: { "sim/hold": "true" } } }, { type: "merge" });
    unreadyNodes.add("n1");
    await until(() => nodesOf("web") === "n2" && hasEvent("NotFenced"));
    await time.sleep(10_000);
    t.equal(nodesOf("writer"), "");
    await client.patch(pods, key, { metadata: { annotations: null } }, { type: "merge" });
    await until(() => nodesOf("writer") === "n2");
  }),
);

await t.test("a verdict ends when the node returns without its guard", { timeout: 120_000 }, (t) =>
  withNodes(3, 10_000, async ({ until, silentNodes, unguarded, deploy, nodesOf, conditionOf }) => {
    silentNodes.add("n1");
    await until(() => conditionOf("n1")?.reason === "Fenced");
    unguarded.add("n1");
    silentNodes.delete("n1");
    await until(() => conditionOf("n1")?.status !== "True");
    await deploy("statefulSets", "db");
    silentNodes.add("n1");
    await until(() => conditionOf("n1")?.status === "True");
    t.match(conditionOf("n1"), { reason: "NoProof", message: /the node runs no guard/ });
    t.equal(nodesOf("db"), "n1");
  }),
);

await t.test(
  "a stalled watch is no silence, and a guard that fell silent first is no proof",
  { timeout: 120_000 },
  (t) =>
    withNodes(3, 10_000, async ({ time, until, silentNodes, unguarded, unwatched, deploy, nodesOf, conditionOf }) => {
      await deploy("replicaSets", "web");
      await deploy("statefulSets", "db");
      unwatched.add("n1");
      await time.sleep(20_000);
      t.equal(nodesOf("web"), "n1");
      unwatched.clear();
      await time.sleep(4_000);
      unguarded.add("n1");
      await time.sleep(10_000);
      silentNodes.add("n1");
      await until(() => conditionOf("n1")?.reason === "NoProof");
      t.match(conditionOf("n1")?.message, "the machine still responded after its guard had gone silent");
      t.same([nodesOf("web"), nodesOf("db")], ["n2", "n1"]);
    }),
);
