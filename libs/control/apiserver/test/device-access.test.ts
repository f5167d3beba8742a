// Who may read and write the objects of dynamic resource allocation: nodes, drivers and tenants.
import t from "tap";
import type { JsonObject } from "@triarch/apimachinery";
import { pod, startTestServer, type TestClient } from "./support/test-server.ts";

const pods = "/api/v1/namespaces/default/pods";
const claims = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims";
const slices = "/apis/resource.k8s.io/v1/resourceslices";
const rbac = "/apis/rbac.authorization.k8s.io/v1";
const merge = { "content-type": "application/merge-patch+json" };

const server = await startTestServer();
t.teardown(() => server.close());
const own = await server.clientOf("system:node:w1", ["system:nodes"]);
const other = await server.clientOf("system:node:w2", ["system:nodes"]);

async function must(method: string, path: string, object: JsonObject): Promise<void> {
  const { statusCode, body } = await server.call(method, path, object, method === "PATCH" ? merge : {});
  if (statusCode >= 300) throw new Error(JSON.stringify(body));
}

const codeOf = async (client: TestClient, ...request: Parameters<TestClient>): Promise<number> =>
  (await client(...request)).statusCode;

const claim = (name: string): JsonObject => ({
  metadata: { name },
  spec: { devices: { requests: [{ name: "r", exactly: { deviceClassName: "c" } }] } },
});

t.test("a node reads only the claims of its own pods", async (t) => {
  for (const name of ["named", "generated", "extended", "foreign"]) await must("POST", claims, claim(name));
  const resourceClaims = [
    { name: "a", resourceClaimName: "named" },
    { name: "b", resourceClaimTemplateName: "template" },
  ];
  const containers = [{ name: "c", image: "i", resources: { limits: { "example.com/gpu": "1" } } }];
  await must("POST", pods, pod("p", { nodeName: "w1", resourceClaims, containers }));
  const extended = (resourceClaimName: string): JsonObject => ({
    extendedResourceClaimStatus: {
      resourceClaimName,
      requestMappings: [{ containerName: "c", resourceName: "example.com/gpu", requestName: "r" }],
    },
  });
  const generated = (resourceClaimName: string) => ({ resourceClaimStatuses: [{ name: "b", resourceClaimName }] });
  await must("PATCH", `${pods}/p/status`, { status: { ...generated("generated"), ...extended("extended") } });
  for (const name of ["named", "generated", "extended"]) {
    t.same(
      [await codeOf(own, "GET", `${claims}/${name}`), await codeOf(other, "GET", `${claims}/${name}`)],
      [200, 403],
    );
  }
  for (const status of [generated("foreign"), extended("foreign")]) {
    t.equal(await codeOf(own, "PATCH", `${pods}/p/status`, { status }, merge), 403, "it cannot name another claim");
  }
  t.equal(await codeOf(own, "PATCH", `${pods}/p/status`, { status: { phase: "Running" } }, merge), 200);
  t.equal(await codeOf(own, "GET", `${claims}/foreign`), 403);
  t.equal(await codeOf(own, "GET", claims), 403);
  t.equal(await codeOf(own, "PATCH", `${claims}/named/status`, { status: {} }, merge), 403);
  t.equal(await codeOf(own, "DELETE", `${claims}/named`), 403);
});

t.test("a node reads and writes only its own slices", async (t) => {
  const slice = (name: string, place: JsonObject): JsonObject => ({
    metadata: { name },
    spec: { driver: "d.example.com", pool: { name, generation: 1, resourceSliceCount: 1 }, ...place },
  });
  for (const name of ["a", "b"]) t.equal(await codeOf(own, "POST", slices, slice(name, { nodeName: "w1" })), 201);
  t.equal(await codeOf(other, "POST", slices, slice("theirs", { nodeName: "w2" })), 201);
  await must("POST", slices, slice("shared", { allNodes: true }));
  for (const place of [{ nodeName: "w2" }, { allNodes: true }]) {
    t.match((await own("POST", slices, slice("x", place))).body, {
      code: 403,
      message: /can only create ResourceSlice/,
    });
  }
  const label = { metadata: { labels: { a: "b" } } };
  for (const [name, code] of Object.entries({ theirs: 403, shared: 403, a: 200 })) {
    t.equal(await codeOf(own, "GET", `${slices}/${name}`), code);
    t.equal(await codeOf(own, "PATCH", `${slices}/${name}`, label, merge), code);
    t.equal(await codeOf(own, "DELETE", `${slices}/${name}`), code);
  }
  for (const spec of [{ nodeName: "w2" }, { nodeName: null, allNodes: true }]) {
    t.equal(await codeOf(own, "PATCH", `${slices}/b`, { spec }, merge), 422, "a slice stays on its node");
  }
  for (const selector of ["", "spec.nodeName=w2", "spec.nodeName!=w1", "metadata.name=theirs"]) {
    const path = `${slices}?fieldSelector=${selector}`;
    for (const method of ["GET", "DELETE"]) t.equal(await codeOf(own, method, path), 403, `${method} ${selector}`);
    t.equal(await codeOf(own, "GET", `${path}&watch=1`), 403);
  }
  const mine = `${slices}?fieldSelector=spec.nodeName=w1,spec.driver=d.example.com,spec.pool.name=b`;
  t.match((await own("GET", mine)).body["items"], [{ metadata: { name: "b" } }]);
  t.equal(await codeOf(own, "DELETE", mine), 200);
  const left = (await server.call("GET", slices)).body["items"] as readonly { metadata: { name: string } }[];
  t.same(
    left.map(({ metadata }) => metadata.name),
    ["shared", "theirs"],
  );
  t.equal(await codeOf(own, "DELETE", `${pods}?fieldSelector=spec.nodeName=w1`), 403, "only slices go as a collection");
});

/** A service account with these rules and those for the status, as from a token that is bound to a node. */
async function accountWith(name: string, rules: readonly JsonObject[], { isNamespaced = false } = {}) {
  const all = [...rules, { verbs: ["patch"], resources: ["resourceclaims/status"] }];
  await must("POST", `${rbac}/clusterroles`, {
    metadata: { name },
    rules: all.map((rule) => ({ apiGroups: ["resource.k8s.io"], ...rule })),
  });
  await must("POST", isNamespaced ? `${rbac}/namespaces/default/rolebindings` : `${rbac}/clusterrolebindings`, {
    metadata: { name },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name },
    subjects: [{ kind: "ServiceAccount", namespace: "default", name }],
  });
  return async (status: JsonObject, node = "w1"): Promise<JsonObject> => {
    const headers = {
      ...merge,
      "impersonate-user": `system:serviceaccount:default:${name}`,
      "impersonate-extra-authentication.kubernetes.io%2fnode-name": node,
    };
    const { statusCode, body } = await server.call("PATCH", `${claims}/granular/status`, { status }, headers);
    return { statusCode, message: body["message"] ?? "" };
  };
}

t.test("each part of a claim's status needs its own permission", async (t) => {
  await must("POST", claims, claim("granular"));
  const device = (driver: string) => ({ driver, pool: "p", device: "x" });
  const allocation = {
    devices: { results: ["a.example.com", "b.example.com"].map((driver) => ({ request: "r", ...device(driver) })) },
    nodeSelector: { nodeSelectorTerms: [{ matchFields: [{ key: "metadata.name", operator: "In", values: ["w1"] }] }] },
  };
  const binding = (verb: string) => [{ verbs: [verb], resources: ["resourceclaims/binding"] }];
  const driverRule = (verb: string) => [
    { verbs: [verb], resources: ["resourceclaims/driver"], resourceNames: ["a.example.com"] },
  ];
  const scheduler = await accountWith("scheduler", binding("patch"));
  const updater = await accountWith("updater", binding("update"));
  const tenant = await accountWith("tenant", binding("patch"), { isNamespaced: true });
  const local = await accountWith("local", driverRule("associated-node:patch"));
  const central = await accountWith("central", driverRule("arbitrary-node:patch"));
  const ok = { statusCode: 200 };
  const needsBinding = { statusCode: 422, message: /requires resource="resourceclaims\/binding", verb="patch"/ };
  const needsDriver = { statusCode: 422, message: /requires resource="resourceclaims\/driver"/ };

  for (const account of [updater, tenant, local]) t.match(await account({ allocation }), needsBinding);
  t.match(await scheduler({ allocation }), ok);
  t.match(await local({ reservedFor: [{ resource: "pods", name: "p", uid: "u" }] }), needsBinding);
  const devices = [device("a.example.com")];
  t.match(await scheduler({ devices }), needsDriver);
  t.match(await local({ devices }, "w2"), needsDriver, "not from another node");
  t.match(await local({ devices: [device("b.example.com")] }), needsDriver, "not for another driver");
  t.match(await local({ devices }), ok);
  t.match(await scheduler({ devices: null }), needsDriver, "a removal is a change");
  t.match(await central({ devices: [{ ...devices[0], data: { a: 1 } }] }, "w2"), ok);
  t.match(await scheduler({ allocation: null, devices: null }), ok, "a deallocation clears the reports");
});
