// A server beside servers of an earlier release. test/compatibility/mixed-releases.long.ts compares it with a real one.
import t from "tap";
import { systemClock } from "@triarch/base";
import { memoryStore } from "@triarch/etcd-server";
import { waitFor } from "@triarch/test-support";
import { planRelease, type ReleaseEvidence } from "../src/served-release/plan.ts";
import { pod, startTestServer } from "./support/test-server.ts";

t.test("the release follows the evidence, and stays without any", async (t) => {
  const plan = (minors: readonly (number | undefined)[], more: Partial<ReleaseEvidence> = {}) => {
    const peers = minors.map((minor, i) => ({ name: `s${i + 2}`, minor }));
    return planRelease({ ownMinor: 37, recordedMinor: undefined, isNewCluster: false, peers, ...more });
  };
  t.equal(plan([]).minor, 37, "a single server");
  t.equal(plan([37, 38], { recordedMinor: 36 }).minor, 37, "all have it");
  t.strictSame(plan([37, 0], { recordedMinor: 37 }), { minor: 36, earlier: ["s3"], awaited: [] }, "a roll-back");
  t.strictSame(plan([37, undefined]), { minor: 36, earlier: [], awaited: ["s3"] }, "an upgrade with a server down");
  t.equal(plan([37, undefined], { recordedMinor: 36 }).minor, 36);
  t.equal(plan([undefined, undefined], { recordedMinor: 37 }).minor, 37, "an outage afterwards");
  t.equal(plan([37, undefined], { isNewCluster: true }).minor, 37, "a new cluster does not wait for its last server");
  t.equal(plan([0, undefined], { isNewCluster: true }).minor, 36);
});

t.test("the API changes with the other server, without a restart", async (t) => {
  const memory = memoryStore({ clock: systemClock });
  const status = memory.status.bind(memory);
  let version = 0;
  memory.status = async () => {
    const own = await status();
    const peer = { id: 7n, name: "s2", peerUrls: [], clientUrls: [], isLearner: false };
    return { ...own, members: [...own.members, peer], peerVersions: [{ id: peer.id, version }] };
  };
  const server = await startTestServer({ memory });
  t.teardown(() => server.close());
  const { call } = server;
  const pods = "/api/v1/namespaces/default/pods";
  const volume = (source: object, name = "p") => pod(name, { volumes: [{ name: "v", ...source }] });
  const bundle = { projected: { sources: [{ clusterTrustBundle: { name: "b", path: "ca" } }] } };
  const migrations = "/apis/storagemigration.k8s.io/v1";
  const apiService = "/apis/apiregistration.k8s.io/v1/apiservices/v1.storagemigration.k8s.io";
  const create = (body: object, query = "") => call("POST", `${pods}?dryRun=All${query}`, body);

  const expectPrevious = async (): Promise<void> => {
    t.match((await call("GET", "/version")).body, { minor: "36", gitVersion: "v1.36.3" });
    t.match((await call("GET", "/debug/release")).body, { served: "1.36", implemented: "1.37", earlier: ["s2"] });
    t.notMatch((await call("GET", "/apis")).text, "storagemigration");
    t.notMatch((await call("GET", "/apis/storage.k8s.io/v1")).text, "csinodes/status");
    t.notMatch(
      (await call("GET", "/openapi/v3/apis/autoscaling/v2")).text,
      /"observedGeneration"[^]*"observedGeneration"/,
    );
    for (const path of [migrations, `${migrations}/storageversionmigrations`, apiService])
      t.equal((await call("GET", path)).statusCode, 404, path);
    const dropped = await create(volume(bundle));
    t.notMatch(dropped.text, '"clusterTrustBundle"');
    t.match(String(dropped.headers["warning"]), "clusterTrustBundle is dropped: it needs Kubernetes 1.37");
    t.match(await create(volume({ emptyDir: { mode: 448 } }), "&fieldValidation=Strict"), {
      statusCode: 400,
      text: "unknown field",
    });
    t.equal((await create(pod("p", { securityContext: { seLinuxChangePolicy: "MountOption" } }))).statusCode, 422);
  };
  await expectPrevious();
  const env = Array.from({ length: 6_000 }, (_, i) => ({ name: `E${i}`, value: "v" }));
  const large = pod("large", { containers: [{ name: "c", image: "i", env }], volumes: [{ name: "v", ...bundle }] });
  t.match(await create(large), { statusCode: 201, text: /^(?!.*"clusterTrustBundle")/ }, "also on a worker thread");
  t.equal((await server.anonymous()("GET", "/debug/release")).statusCode, 403);

  version = 37;
  await waitFor(async () => (await call("GET", apiService)).statusCode === 200, { what: "the new APIService" });
  t.match((await call("GET", "/version")).body, { minor: "37" });
  t.equal((await call("GET", `${migrations}/storageversionmigrations`)).statusCode, 200);
  t.match((await call("GET", "/openapi/v3/apis/autoscaling/v2")).text, /"observedGeneration"[^]*"observedGeneration"/);
  t.match((await call("POST", pods, volume(bundle, "kept"))).text, '"clusterTrustBundle"');

  version = 0;
  await waitFor(async () => (await call("GET", apiService)).statusCode === 404, { what: "the APIService is gone" });
  await expectPrevious();
  const merge = { "content-type": "application/merge-patch+json" };
  const labelled = await call("PATCH", `${pods}/kept`, { metadata: { labels: { a: "b" } } }, merge);
  t.match(labelled, { statusCode: 200, text: '"clusterTrustBundle"' }, "an object keeps what it has");
});
