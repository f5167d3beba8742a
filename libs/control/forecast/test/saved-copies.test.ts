import t from "tap";
import { localPath, volumeAnnotations, volumeCopies } from "@triarch/apimachinery";
import { filesText, summaryLine } from "../src/index.ts";
import { clusterOf, hostname } from "./cluster.ts";

const [location, nowMs] = ["s3://b/c", 10_000_000];

function clusterWith(volumeDestination: object | undefined, servers = ["s1", "s2", "s3"]) {
  const cluster = clusterOf({ servers, ...{ volumeDestination } });
  const records = {
    db: { location, atMs: 0, currentAtMs: nowMs - 61_000, isPoint: true },
    plain: { location, atMs: 0, currentAtMs: nowMs - 7_260_000, isPoint: false },
    moved: { location: "/old", atMs: 0, currentAtMs: nowMs, isPoint: true },
  };
  const nodeSelectorTerms = [{ matchExpressions: [{ key: hostname, operator: "In", values: ["n1"] }] }];
  for (const [name, record] of Object.entries(records)) {
    cluster.claim(name, { local: { path: `/${name}` }, nodeAffinity: { required: { nodeSelectorTerms } } });
    const annotations = {
      [volumeAnnotations.provisionedBy]: localPath.provisioner,
      [volumeAnnotations.selectedNode]: "n1",
      [volumeCopies.savedAnnotation]: JSON.stringify(record),
    };
    Object.assign(cluster.state.volumes.at(-1)!, { metadata: { name, annotations } });
  }
  return cluster;
}

t.test("a loss costs the writes since the copy in the current destination, rounded up", async (t) => {
  const { run, lossOf } = clusterWith({ location, nowMs, opensWithoutServers: true });
  t.strictSame(lossOf("n1").claims.map(filesText), [
    "restorable, without the writes of the last 2 min",
    "restorable, without the writes of the last 3 h; the copy is no point, so a database may not open from it",
    "lost",
  ]);
  t.strictSame(run().claims, lossOf("n1").claims);
  t.match(summaryLine(run()), /1 claim has no second copy, 2 claims may lose the writes of up to 3 h$/);
  t.strictSame(clusterWith(undefined).run().claims.map(filesText), ["lost", "lost", "lost"]);
});

t.test("a copy whose key only the servers have is lost with the last of them", async (t) => {
  const destination = { location, nowMs, opensWithoutServers: false };
  const { run, lossOf } = clusterWith(destination);
  t.ok(lossOf("n1").claims[0]?.savedCopy);
  t.strictSame(run().claims[0], { namespace: "a", name: "db", size: "5Gi", lacksKey: true });
  t.match(clusterWith(destination, ["n1"]).lossOf("n1").claims.map(filesText)[0], /^lost: .*recovery-key export/);
});
