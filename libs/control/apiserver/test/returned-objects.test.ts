// What a write returns in cases that the recorded responses lack. Each expectation is kube-apiserver 1.36's response.
import { encodeProtobuf, decodeProtobuf } from "@triarch/api";
import type { JsonObject } from "@triarch/apimachinery";
import t from "tap";
import { pod, startTestServer } from "./support/test-server.ts";

const server = await startTestServer();
t.teardown(() => server.close());

const pods = "/api/v1/namespaces/default/pods";
const post = async (path: string, body: JsonObject): Promise<JsonObject> =>
  (await server.call("POST", path, body)).body;
const patch = async (path: string, body: JsonObject): Promise<JsonObject> =>
  (await server.call("PATCH", path, body, { "content-type": "application/merge-patch+json" })).body;
const owned = (object: JsonObject): string => JSON.stringify((object["metadata"] as JsonObject)["managedFields"]);

t.test("a single IP or CIDR and its list agree, and the writer owns both", async (t) => {
  t.match(
    owned(await post("/api/v1/nodes", { metadata: { name: "n" }, spec: { podCIDR: "10.0.0.0/24" } })),
    "f:podCIDRs",
  );
  await post(pods, pod("ips"));
  const status = await patch(`${pods}/ips/status`, { status: { podIP: "10.0.0.1" } });
  t.match(status, { status: { podIPs: [{ ip: "10.0.0.1" }] } });
  t.match(await patch(`${pods}/ips/status`, { status: { podIP: null, podIPs: [{ ip: "fd00::1" }] } }), {
    status: { podIP: "fd00::1" },
  });
});

t.test("a pod's status loses a gated field, and a resize owns pod-level resources", async (t) => {
  await post(pods, pod("sized", { resources: { requests: { cpu: "1" } } }));
  const nodeAllocatableResourceClaimStatuses = [{ resourceClaimName: "a", resources: {} }];
  const { status } = await patch(`${pods}/sized/status`, { status: { nodeAllocatableResourceClaimStatuses } });
  t.strictSame(Object.keys(status as JsonObject).sort(), ["phase", "qosClass"]);
  const resized = await patch(`${pods}/sized/resize`, { spec: { resources: { requests: { cpu: "2" } } } });
  t.match(owned(resized), '{"f:spec":{"f:resources":{"f:requests":{"f:cpu":{}}}}},"subresource":"resize"');
});

t.test("the start of 1970 survives protobuf", async (t) => {
  const spec = { acquireTime: "1970-01-01T00:00:00.000000Z" };
  t.match(decodeProtobuf(encodeProtobuf("coordination.k8s.io/v1", "Lease", { spec })).object, { spec });
});

t.test("a PriorityClass keeps its generation, and a dropped field counts for an EndpointSlice", async (t) => {
  const classes = "/apis/scheduling.k8s.io/v1/priorityclasses";
  await post(classes, { metadata: { name: "p" }, value: 1 });
  t.match(await patch(`${classes}/p`, { description: "d" }), { description: "d", metadata: { generation: 1 } });
  const slices = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices";
  const addresses = ["10.0.0.1"];
  await post(slices, { metadata: { name: "s" }, addressType: "IPv4", endpoints: [{ addresses }] });
  const endpoints = [{ addresses, deprecatedTopology: { a: "b" } }];
  t.match(await patch(`${slices}/s`, { endpoints }), { metadata: { generation: 2 } });
});

t.test("an autoscaler keeps the CPU utilization that autoscaling/v1 writes", async (t) => {
  const path = "/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers";
  const scaleTargetRef = { apiVersion: "apps/v1", kind: "Deployment", name: "d" };
  await post(path, { metadata: { name: "h" }, spec: { maxReplicas: 2, scaleTargetRef } });
  const status = { currentCPUUtilizationPercentage: 3 };
  const metrics =
    '[{"type":"Resource","resource":{"name":"cpu","currentAverageUtilization":3,"currentAverageValue":"0"}}]';
  const annotations = { "autoscaling.alpha.kubernetes.io/current-metrics": metrics };
  t.match(await patch(`${path}/h/status`, { status }), { status, metadata: { annotations } });
});

t.test("a claim's results get defaults, and a deallocated device loses its status", async (t) => {
  const claims = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims";
  const requests = [{ name: "a", exactly: { deviceClassName: "c" } }];
  await post(claims, { metadata: { name: "c" }, spec: { devices: { requests } } });
  const device = { driver: "d", pool: "p", device: "x" };
  const allocation = { devices: { results: [{ request: "a", ...device, tolerations: [{ key: "k" }] }] } };
  t.match(await patch(`${claims}/c/status`, { status: { allocation, devices: [device] } }), {
    status: { allocation: { devices: { results: [{ tolerations: [{ operator: "Equal" }] }] } }, devices: [device] },
  });
  t.strictSame((await patch(`${claims}/c/status`, { status: { allocation: null } }))["status"], {});
});

t.test("finalize validates metadata", async (t) => {
  const { metadata } = await post("/api/v1/namespaces", { metadata: { name: "team" } });
  const body = { metadata: { ...(metadata as JsonObject), labels: { "-": "a" } } };
  t.equal((await server.call("PUT", "/api/v1/namespaces/team/finalize", body)).statusCode, 422);
});

t.test("reviews ignore system metadata, and two return none of the request's", async (t) => {
  const spec = { resourceAttributes: { verb: "get" } };
  const authorization = "/apis/authorization.k8s.io/v1";
  t.match(await post(`${authorization}/selfsubjectaccessreviews`, { metadata: { selfLink: "a" }, spec }), {
    status: { allowed: true },
  });
  const metadata = { name: "a" };
  t.hasStrict(await post(`${authorization}/selfsubjectrulesreviews`, { metadata, spec: { namespace: "a" } }), {
    metadata: { name: undefined },
    spec: { namespace: undefined },
  });
  const self = await post("/apis/authentication.k8s.io/v1/selfsubjectreviews", { metadata });
  t.strictSame(Object.keys(self["metadata"] as JsonObject), ["creationTimestamp"]);
});

t.test("a Binding needs a pod's name", async (t) => {
  const response = await post("/api/v1/namespaces/default/bindings", { target: { name: "n" } });
  t.match(response, { code: 400, message: "Name parameter required." });
});

t.test("a null value of a Secret is stored as an empty one", async (t) => {
  const secret = await post("/api/v1/namespaces/default/secrets", { metadata: { name: "s" }, data: { a: null } });
  t.strictSame(secret["data"], { a: "" });
});

t.test("an immutable ConfigMap rejects an empty map in place of none", async (t) => {
  const maps = "/api/v1/namespaces/default/configmaps";
  const stored = await post(maps, { metadata: { name: "fixed" }, immutable: true });
  t.equal((await server.call("PUT", `${maps}/fixed`, { ...stored, binaryData: {} })).statusCode, 422);
  t.equal((await server.call("PUT", `${maps}/fixed`, stored)).statusCode, 200);
});

t.test("a name's prefix is no longer than a name", async (t) => {
  const response = await post(pods, { ...pod(""), metadata: { generateName: "a".repeat(254) } });
  t.match(response, { details: { causes: [{ field: "metadata.generateName" }] } });
});

t.test("an AppArmor annotation that becomes a field gets a warning", async (t) => {
  const annotations = { "container.apparmor.security.beta.kubernetes.io/c": "unconfined" };
  const spec = { containers: [{ name: "c", image: "i" }] };
  const { headers } = await server.call("POST", pods, { metadata: { name: "confined", annotations }, spec });
  t.match(String(headers["warning"]), "deprecated since v1.30");
});

t.test("the field of a policy's warning is a JSONPath", async (t) => {
  const path = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies";
  const rule = { operations: ["CREATE"], apiGroups: ["example.com"], apiVersions: ["v1"], resources: ["things"] };
  const spec = { matchConstraints: { resourceRules: [rule] }, validations: [{ expression: "true" }] };
  await post(path, { metadata: { name: "p" }, spec });
  const fieldRefs = ["spec.validations[0].expression", "%", "-", 'a "'];
  const typeChecking = { expressionWarnings: fieldRefs.map((fieldRef) => ({ fieldRef, warning: "w" })) };
  const messages = [/unrecognized character in action: U\+0025 '%'$/, /cannot parse number -$/, /unterminated quoted/];
  t.match(await patch(`${path}/p/status`, { status: { typeChecking } }), {
    details: { causes: messages.map((message) => ({ message })) },
  });
});

t.test("a DaemonSet's rolling update has both bounds under any strategy", async (t) => {
  const template = { metadata: { labels: { a: "b" } }, spec: { containers: [{ name: "c", image: "i" }] } };
  const updateStrategy = { type: "OnDelete", rollingUpdate: {} };
  const spec = { selector: { matchLabels: { a: "b" } }, template, updateStrategy };
  t.match(await post("/apis/apps/v1/namespaces/default/daemonsets", { metadata: { name: "d" }, spec }), {
    spec: { updateStrategy: { rollingUpdate: { maxUnavailable: 0, maxSurge: 0 } } },
  });
});

t.test("a priority level's hand takes whole draws from the hash", async (t) => {
  const limited = { limitResponse: { type: "Queue", queuing: { queues: 16, handSize: 16 } } };
  const body = { metadata: { name: "l" }, spec: { type: "Limited", limited } };
  t.match(await post("/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations", body), {
    message: /required entropy bits of deckSize 16 and handSize 16 should not be greater than 60$/,
  });
});

t.test("an empty rule is not run on a default, and selectable fields need a supported schema", async (t) => {
  const fieldsOf = async (a: JsonObject, more: JsonObject = {}): Promise<unknown> => {
    const schema = { openAPIV3Schema: { type: "object", properties: { a: { type: "string", ...a } } } };
    const versions = [{ name: "v1", served: true, storage: true, schema, ...more }];
    const spec = { group: "example.com", scope: "Cluster", names: { plural: "ws", kind: "W" }, versions };
    const body = { metadata: { name: "ws.example.com" }, spec };
    const { details } = await post("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", body);
    return (details as { causes: { field: string }[] }).causes.map(({ field }) => field);
  };
  const at = "spec.validation.openAPIV3Schema.properties[a]";
  t.strictSame(await fieldsOf({ default: "x", "x-kubernetes-validations": [{}] }), [
    `${at}.x-kubernetes-validations[0].rule`,
  ]);
  t.strictSame(await fieldsOf({ id: "x" }, { selectableFields: [{ jsonPath: ".a" }] }), [
    `${at}.id`,
    "spec.schema.openAPIV3Schema",
  ]);
});

t.test("the paths of wildcard rules are not validated once a stored one counts as invalid", async (t) => {
  const ingresses = "/apis/networking.k8s.io/v1/namespaces/default/ingresses";
  const specOf = (name: string, port: JsonObject): JsonObject => {
    const paths = [{ path: "/", pathType: "Prefix", backend: { service: { name, port } } }];
    return { rules: [{ host: "*.example.com", http: { paths } }] };
  };
  for (const [name, kind] of Object.entries({ "1s": "Ingress", s: "Status" })) {
    await post(ingresses, { metadata: { name }, spec: specOf(name, { number: 80 }) });
    t.match(await patch(`${ingresses}/${name}`, { spec: specOf(name, {}) }), { kind });
  }
});
