import t from "tap";
import { copyReportAnnotation, localPath, volumeAnnotations, withHolding, type Holding } from "@triarch/apimachinery";
import { filesText, summaryLine } from "../src/index.ts";
import { clusterOf, hostname } from "./cluster.ts";

const nowMs = 10_000_000;

/** The StatefulSet `db` and its volume are on n1, and the standby is on n2. */
function clusterWith(holding: Partial<Holding>, { ageMs = 5_000, ...settings }: Record<string, unknown> = {}) {
  const cluster = clusterOf({ count: 3, ...{ nowMs, ...settings } });
  const nodeSelectorTerms = [{ matchExpressions: [{ key: hostname, operator: "In", values: ["n1"] }] }];
  const spec = cluster.claim("data", { local: { path: "/data" }, nodeAffinity: { required: { nodeSelectorTerms } } });
  cluster.add("StatefulSet", "db", "n1", spec);
  const annotations = {
    [volumeAnnotations.provisionedBy]: localPath.provisioner,
    [volumeAnnotations.selectedNode]: "n1",
  };
  const volume = { ...cluster.state.volumes[0], metadata: { name: "data", annotations } };
  cluster.state.volumes[0] = withHolding(volume, {
    generation: 0,
    lagMs: 60_000,
    standby: "n2",
    keepers: ["n2"],
    ...holding,
  });
  const copies = [{ volume: "data", kind: "standby", copy: "c", atMs: nowMs - Number(ageMs) }];
  Object.assign(cluster.state.nodes[1]!.metadata, {
    annotations: { [copyReportAnnotation]: JSON.stringify({ copies }) },
  });
  return cluster;
}

t.test("a standby bounds the loss by its lag, and waits for the operator", async (t) => {
  const { run, lossOf, after } = clusterWith({});
  t.strictSame(lossOf("n1").claims.map(filesText), [
    "back from its standby on n2 with `triarch volume promote`, without the writes of the last 60 s",
  ]);
  t.strictSame(after("n1"), { db: "waits awaitsPromotion" });
  t.match(summaryLine(run()), /1 may stay down, 1 claim may lose the writes of up to 1 min$/);
  t.strictSame(run().claims.map(filesText), ["lost"], "it is lost with all machines");
  t.match(clusterWith({}, { ageMs: 200_000 }).lossOf("n1").claims.map(filesText)[0], /last 4 min$/);
});

t.test("a standby in the lost zone does not count", async (t) => {
  const { lossOf, after } = clusterWith({ promoteWithinMs: 180_000 }, { zones: "aab" });
  t.strictSame([lossOf("a").claims.map(filesText), after("a")], [["lost"], { db: "waits localData" }]);
});

t.test("it takes over by itself only with node failover, and if it is young enough by then", async (t) => {
  const automatic = { promoteWithinMs: 180_000 };
  const { lossOf, after } = clusterWith(automatic);
  t.match(lossOf("n1").claims.map(filesText), [/^back from its standby on n2 by itself, without .* 60 s$/]);
  t.match(after("n1")["db"], /^moves \d+ promotion recovery$/);
  const waits = { db: "waits awaitsPromotion" };
  t.strictSame(clusterWith(automatic, { nodeFailoverMs: undefined }).after("n1"), waits);
  t.strictSame(clusterWith(automatic, { ageMs: 170_000 }).after("n1"), waits);
  t.strictSame(clusterWith({ promoteWithinMs: 70_000 }).after("n1"), waits);
  t.strictSame(clusterWith(automatic, { servers: ["n1"] }).after("n1"), waits);
});

t.test("it does not take over by itself while the guard's last commitment keeps the pod", async (t) => {
  const { state, after } = clusterWith({ promoteWithinMs: 180_000 });
  const { metadata } = state.pods[0] as { metadata: object };
  Object.assign(metadata, { uid: "db" });
  (state.guards[0] as { commitment: { kept: string[] } }).commitment.kept.push("db");
  t.strictSame(after("n1"), { db: "waits awaitsPromotion" });
});

t.test("its pod must fit on the standby's node", async (t) => {
  const cluster = clusterWith({ promoteWithinMs: 180_000 });
  Object.assign(cluster.state.nodes[1]!, { spec: { unschedulable: true } });
  t.match(cluster.after("n1")["db"], /^unplaceable/);
});
