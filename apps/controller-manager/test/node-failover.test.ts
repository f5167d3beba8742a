import t from "tap";
import { guardLeaseName, type Node, type VolumeAttachment } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { challengeCondition, conditionOf as podCondition, isCleared } from "@triarch/failover";
import { nameOf } from "@triarch/reconcile";
import { claimed, createClaim, local, namespace, status, unreachable, withNodes } from "./support/guarded-nodes.ts";

const { nodes, pods, volumeAttachments } = resourceRefs;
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

await t.test("a successor is cleared only while its predecessor's node responds", { timeout: 120_000 }, (t) =>
  withNodes(3, 10_000, async ({ client, time, until, unreadyNodes, unguarded, deploy, podsOf, hasEvent }) => {
    await createClaim(client, { nfs: { server: "nfs.example.com", path: "/" } });
    await deploy("replicaSets", "writer", { ...claimed, terminationGracePeriodSeconds: 0 });
    const on = (node: string) => podsOf("writer").find(({ spec }) => spec?.nodeName === node) ?? {};
    const key = { namespace, name: nameOf(on("n1")) };
    const addBarePod = (name: string) =>
      client.create(pods, {
        metadata: { namespace, name, labels: { app: name } },
        spec: { ...claimed, nodeName: "n2", containers: [{ name: "c", image: "img:1" }] },
      });
    const hasClearance = (name: string) => isCleared(podsOf(name)[0] ?? {});
    await until(() => isCleared(on("n1")));
    // As with a runtime that has just begun to hang, the node is ready, and the pod stays while it is being deleted.
    await client.patch(pods, key, { metadata: { annotations: { "sim/hold": "true" } } }, { type: "merge" });
    await client.delete(pods, key);
    await until(() => hasEvent("NotFenced"));
    t.same([nameOf(on("n1")), isCleared(on("n2"))], [key.name, false], "a grace period of 0 does not open the gate");

    await time.sleep(12_000);
    await addBarePod("next");
    await time.sleep(1_000);
    const conditions = [{ ...podCondition(on("n1"), challengeCondition), status: "True" }];
    await client.patch(pods, key, { status: { conditions } }, { ...status, type: "strategic" });
    await until(() => hasClearance("next"));
    await time.sleep(3_000);
    t.notOk(isCleared(on("n2")), "one that was held waits for the deleted pod to end");
    await addBarePod("later");
    await time.sleep(3_000);
    t.notOk(hasClearance("later"), "an earlier response does not count");
    unguarded.add("n1");
    await time.sleep(1_000);
    await client.delete(resourceRefs.leases, { namespace: "kube-system", name: guardLeaseName("n1") });
    await until(() => hasClearance("later"));

    unreadyNodes.add("n1");
    await until(() => hasEvent("NodeNotReady"));
    await addBarePod("last");
    await time.sleep(5_000);
    t.notOk(hasClearance("last"), "a kubelet without a guard must at least be ready");
    await client.delete(pods, key, { gracePeriodSeconds: 0 });
    await until(() => hasClearance("last") && isCleared(on("n2")));
  }),
);

await t.test("a pod that is fenced in place stays ready until there is a proof", { timeout: 120_000 }, (t) =>
  withNodes(
    5,
    10_000,
    async ({ client, time, until, silentNodes, outdated, deploy, podsOf, nodesOf, conditionOf, secondsUntil }) => {
      const apps = { db: "n1", plain: "n1", old: "n3" };
      outdated.add("n3");
      await time.sleep(3_000);
      for (const [app, nodeName] of Object.entries(apps)) await deploy("statefulSets", app, { ...local, nodeName });
      const metadata = { annotations: { "triarch.dev/fence": "in-place" } };
      for (const name of ["db-0", "old-0"])
        await client.patch(pods, { namespace, name }, { metadata }, { type: "merge" });
      const isUnready = (app: string) => podCondition(podsOf(app)[0]!, "Ready")?.status === "False";
      await until(() => !Object.keys(apps).some(isUnready));
      silentNodes.add("n1").add("n3");
      const [plain = 0, db = 0] = await Promise.all(["plain", "db"].map((app) => secondsUntil(() => isUnready(app))));
      t.ok(plain < 15 && db >= 25 && db < 35, `after ${db} s, and another pod after ${plain} s`);
      await until(() => conditionOf("n3")?.reason === "NoProof");
      t.same([nodesOf("db"), isUnready("old")], ["n1", false], "a commitment without an id proves nothing");
      const taints = [{ key: "node.kubernetes.io/out-of-service", effect: "NoSchedule" }];
      await client.patch(nodes, { name: "n3" }, { spec: { taints } }, { type: "merge" });
      await until(() => isUnready("old"));
    },
  ),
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

await t.test("a lost pod releases its quota after twice its grace period", { timeout: 120_000 }, (t) =>
  withNodes(3, 10_000, async ({ client, time, silentNodes, deploy, nodesOf, secondsUntil }) => {
    await client.create(resourceRefs.resourceQuotas, {
      metadata: { namespace, name: "q" },
      spec: { hard: { pods: "1" } },
    });
    await deploy("replicaSets", "web", { terminationGracePeriodSeconds: 3 });
    await time.sleep(6_000);
    silentNodes.add("n1");
    const seconds = await secondsUntil(() => nodesOf("web") === "n2");
    t.ok(seconds > 14 && seconds < 40, `after ${seconds} s`);
  }),
);
