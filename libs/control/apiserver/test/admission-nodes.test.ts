// NodeRestriction: the objects and fields that a kubelet may write.
import t, { type Test } from "tap";
import type { JsonObject } from "@triarch/apimachinery";
import { changedLabels, forbiddenLabels } from "../src/admission/node-labels.ts";
import { pod, startTestServer, type TestResponse, type TestClient, type TestServer } from "./support/test-server.ts";

const pods = "/api/v1/namespaces/default/pods";
const merge = { "content-type": "application/merge-patch+json" };
const rejection = (message: RegExp): object => ({ statusCode: 403, body: { reason: "Forbidden", message } });

interface Fixture {
  readonly server: TestServer;
  readonly kubelet: TestClient;
  readonly uid: string;
}

async function started(t: Test): Promise<Fixture> {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const kubelet = await server.clientOf("system:node:w1", ["system:nodes"]);
  const made = await kubelet("POST", "/api/v1/nodes", {
    metadata: { name: "w1", labels: { "kubernetes.io/os": "x" } },
  });
  t.equal(made.statusCode, 201);
  const { uid } = made.body["metadata"] as { readonly uid: string };
  return { server, kubelet, uid };
}

t.test("a kubelet may set reserved labels only if they describe the machine", (t) => {
  const free = [
    "mine",
    "example.com/pool",
    "kubernetes.io/hostname",
    "topology.kubernetes.io/zone",
    "node.kubernetes.io/anything",
    "sub.kubelet.kubernetes.io/x",
    "notkubernetes.io/x",
  ];
  t.same(forbiddenLabels(free), []);
  const forbidden = [
    "kubernetes.io/role",
    "x.k8s.io/y",
    "node-restriction.kubernetes.io/a",
    "z.node-restriction.kubernetes.io/a",
  ];
  t.same(forbiddenLabels(forbidden), forbidden);
  t.same(changedLabels({ a: "1", b: "2", c: "3" }, { a: "1", b: "3", d: "4" }), ["b", "c", "d"]);
  t.end();
});

t.test("a node may describe itself but not attract pods", async (t) => {
  const { server, kubelet } = await started(t);
  const nodes = "/api/v1/nodes";
  const patch = (document: JsonObject, path = `${nodes}/w1`): Promise<TestResponse> =>
    kubelet("PATCH", path, JSON.stringify(document), merge);
  t.match(
    await kubelet("POST", nodes, { metadata: { name: "w2" } }),
    rejection(/^nodes "w2" is forbidden: node "w1" is not allowed to modify node "w2"$/),
  );
  await server.call("DELETE", `${nodes}/w1`);
  const labels = { "kubernetes.io/role": "x", "a.k8s.io/b": "y", own: "z" };
  const set = /node "w1" is not allowed to set the following labels: a\.k8s\.io\/b, kubernetes\.io\/role$/;
  t.match(await kubelet("POST", nodes, { metadata: { name: "w1", labels } }), rejection(set));
  t.equal((await kubelet("POST", nodes, { metadata: { name: "w1" } })).statusCode, 201);

  t.equal((await patch({ metadata: { labels: { "kubernetes.io/arch": "z", own: "q" } } })).statusCode, 200);
  const restricted = { "node-restriction.kubernetes.io/x": "y" };
  const modify = /is not allowed to modify labels: node-restriction\.kubernetes\.io\/x$/;
  t.match(await patch({ metadata: { labels: restricted } }), rejection(modify));
  t.match(await patch({ metadata: { labels: restricted } }, `${nodes}/w1/status`), rejection(modify));
  t.match(await patch({ spec: { taints: [] } }), rejection(/node "w1" is not allowed to modify taints$/));
  t.match(await patch({ spec: { podCIDR: "10.244.1.0/25" } }), rejection(/is not allowed to set its pod ranges$/));
  t.equal((await patch({ spec: { unschedulable: true } })).statusCode, 200);
  t.match(await patch({ spec: { unschedulable: false } }), rejection(/is not allowed to uncordon itself$/));
  const ownerReferences = [{ apiVersion: "v1", kind: "ConfigMap", name: "none", uid: "u" }];
  t.match(await patch({ metadata: { ownerReferences } }), rejection(/is not allowed to modify ownerReferences$/));
  t.equal((await patch({ status: { capacity: { cpu: "1" } } }, `${nodes}/w1/status`)).statusCode, 200);
});

t.test("a kubelet may create only its own mirror pods", async (t) => {
  const { kubelet, uid } = await started(t);
  const owner = { apiVersion: "v1", kind: "Node", name: "w1", uid, controller: true };
  const mirror = (spec: JsonObject = {}, metadata: JsonObject = {}): JsonObject => ({
    ...pod("m", { nodeName: "w1", ...spec }),
    metadata: { name: "m", annotations: { "kubernetes.io/config.mirror": "x" }, ownerReferences: [owner], ...metadata },
  });
  const c = (env: JsonObject): JsonObject => ({ containers: [{ name: "c", image: "i", env: [env] }] });
  const only = 'node "w1" can only create pods with';
  const cases: readonly (readonly [JsonObject, string])[] = [
    [mirror({}, { annotations: {} }), 'node "w1" can only create mirror pods'],
    [mirror({ nodeName: "w2" }), `${only} spec.nodeName set to itself`],
    [mirror({}, { ownerReferences: [] }), `${only} an owner reference set to itself`],
    [mirror({}, { ownerReferences: [{ ...owner, name: "w2" }] }), `${only} an owner reference set to itself`],
    [
      mirror({}, { ownerReferences: [owner, { ...owner, uid: "v" }] }),
      `${only} a single owner reference set to itself`,
    ],
    [
      mirror({}, { ownerReferences: [{ ...owner, controller: false }] }),
      `${only} a controller owner reference set to itself`,
    ],
    [
      mirror({}, { ownerReferences: [{ ...owner, blockOwnerDeletion: true }] }),
      'node "w1" must not set blockOwnerDeletion on an owner reference',
    ],
    [mirror({}, { ownerReferences: [{ ...owner, uid: "v" }] }), `node w1 UID mismatch: expected v got ${uid}`],
    [
      mirror({ volumes: [{ name: "v", projected: { sources: [{ configMap: { name: "c" } }] } }] }),
      'node "w1" can not create pods that reference configmaps',
    ],
    [
      mirror(c({ name: "E", valueFrom: { secretKeyRef: { name: "s", key: "k" } } })),
      'node "w1" can not create pods that reference secrets',
    ],
    [
      mirror({ volumes: [{ name: "v", persistentVolumeClaim: { claimName: "c" } }] }),
      'node "w1" can not create pods that reference persistentvolumeclaims',
    ],
    [mirror({ volumes: [{ name: "v", ephemeral: { volumeClaimTemplate: { spec: {} } } }] }), "via ephemeral volumes"],
    [mirror({ resourceClaims: [{ name: "c", resourceClaimName: "c" }] }), "reference resourceclaims"],
    [mirror({ volumes: [{ name: "v", csi: { driver: "d" } }] }), "reference csidrivers"],
    [mirror({ volumes: [{ name: "v", glusterfs: { endpoints: "e", path: "p" } }] }), "reference endpoints"],
    [
      mirror({ volumes: [{ name: "v", projected: { sources: [{ serviceAccountToken: { path: "t" } }] } }] }),
      "a mirror pod may not use service account token volumes",
    ],
  ];
  for (const [body, why] of cases) {
    const { statusCode, body: status } = await kubelet("POST", pods, body);
    t.match([statusCode, status["message"]], [403, why]);
  }
  t.equal((await kubelet("POST", pods, mirror(c({ name: "SECRET", value: "configMap" })))).statusCode, 201);
  t.equal((await kubelet("DELETE", `${pods}/m?gracePeriodSeconds=0`)).statusCode, 200);
});

t.test("a kubelet may write its pods' status but not their labels, and only its own lease", async (t) => {
  const { server, kubelet } = await started(t);
  for (const [name, nodeName] of [
    ["mine", "w1"],
    ["other", "w2"],
  ] as const)
    await server.call("POST", pods, pod(name, { nodeName }));
  const status = (name: string, document: JsonObject): Promise<TestResponse> =>
    kubelet("PATCH", `${pods}/${name}/status`, JSON.stringify(document), merge);
  t.equal((await status("mine", { status: { phase: "Running" } })).statusCode, 200);
  t.match(
    await status("mine", { metadata: { labels: { a: "b" } } }),
    rejection(/cannot update labels through pod status$/),
  );
  t.match(
    await status("mine", { status: { resourceClaimStatuses: [{ name: "c" }] } }),
    rejection(/cannot update resource claim statuses$/),
  );
  t.match(
    await status("other", { status: { phase: "Running" } }),
    rejection(/node "w1" can only update pod status for pods with spec.nodeName set to itself$/),
  );
  t.match(
    await kubelet("DELETE", `${pods}/other`),
    rejection(/node "w1" can only delete pods with spec.nodeName set to itself$/),
  );
  const leases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
  t.equal((await kubelet("POST", leases, { metadata: { name: "w1" }, spec: {} })).statusCode, 201);
  const guardLeases = leases.replace("kube-node-lease", "kube-system");
  for (const [name, code] of [
    ["triarch-guard-w1", 201],
    ["triarch-guard-w2", 403],
    ["kube-scheduler", 403],
  ] as const)
    t.equal((await kubelet("POST", guardLeases, { metadata: { name }, spec: {} })).statusCode, code, name);
  t.match(
    await kubelet("POST", leases, { metadata: { name: "w2" }, spec: {} }),
    rejection(/can only access node lease with the same name as the requesting node$/),
  );
});
