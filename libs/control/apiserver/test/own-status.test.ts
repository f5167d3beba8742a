// The statuses that the API server writes to the objects that configure it, and their initial state.
import { recordedFile, waitFor } from "@triarch/test-support";
import { readFileSync } from "node:fs";
import t from "tap";
import { isObject, type JsonObject, listAt, objectAt, textAt } from "@triarch/apimachinery";
import { flowSchemas, priorityLevels } from "../src/bootstrap/flow-control.ts";
import { startTestServer, type TestServer } from "./support/test-server.ts";

const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const schemas = "/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas";
const levels = "/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations";
const apiServices = "/apis/apiregistration.k8s.io/v1/apiservices";
const requests = "/apis/certificates.k8s.io/v1/certificatesigningrequests";

const signingRequest =
  "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIWk1JR0FBZ0VBTUI0eERUQUxCZ05WQkFvTUJHUmxkbk14RFRB" +
  "TEJnTlZCQU1NQkdwaGJtVXdXVEFUQmdjcQpoa2pPUFFJQkJnZ3Foa2pPUFFNQkJ3TkNBQVQyQ3hTb1hzRU1yUEpkc3NhRVFLb0Js" +
  "c0RoTzIveitXRjAzcDFWCkpkSWtQay9SYW93UkxPb1ZPazRNYUEwTmVpU0kzcWE0eU9vcFJ5b3Btb3pLNWxPV29BQXdDZ1lJS29a" +
  "SXpqMEUKQXdJRFNBQXdSUUloQU5LbG5PMFV5UU1haXVzTmNaQ0VVWDB0RlJRTW9INEVYQXhyN21zZlNGd3JBaUJoamlGagpRN0d3" +
  "eUJURVZrZUUzSDdSeFJLNDZOaWtnWG1CMDFVNVpvMmdiZz09Ci0tLS0tRU5EIENFUlRJRklDQVRFIFJFUVVFU1QtLS0tLQo=";

const conditionOf = (object: JsonObject, type: string): string => {
  const conditions = listAt(objectAt(object, "status") ?? {}, "conditions").filter(isObject);
  const found = conditions.find((condition) => textAt(condition, "type") === type);
  return found === undefined ? "" : `${textAt(found, "status")} ${textAt(found, "reason")}`;
};

/** Waits until an object's condition says `wanted`. */
async function awaitCondition({ call }: TestServer, path: string, type: string, wanted: string): Promise<JsonObject> {
  let body: JsonObject = {};
  await waitFor(
    async () => {
      ({ body } = await call("GET", path));
      return conditionOf(body, type) === wanted;
    },
    { what: `${path} is ${type}=${wanted}` },
  );
  return body;
}

const definition = (plural: string, kind: string, schema: JsonObject = {}): JsonObject => ({
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: `${plural}.g.example.com` },
  spec: {
    group: "g.example.com",
    scope: "Namespaced",
    names: { plural, kind },
    versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object", ...schema } } }],
  },
});

t.test("definitions are established, wait for conflicting names, and are deleted after lingering", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const [first, second] = [`${definitions}/as.g.example.com`, `${definitions}/bs.g.example.com`];
  t.equal((await call("POST", definitions, definition("as", "A"))).statusCode, 201);
  const established = await awaitCondition(server, first, "Established", "True InitialNamesAccepted");
  t.match(established, {
    metadata: { generation: 1 },
    status: {
      acceptedNames: { plural: "as", singular: "a", kind: "A", listKind: "AList" },
      storedVersions: ["v1"],
    },
  });

  t.equal((await call("POST", definitions, definition("bs", "A"))).statusCode, 201);
  await awaitCondition(server, second, "NamesAccepted", "False KindConflict");
  t.equal(conditionOf((await call("GET", second)).body, "Established"), "False NotAccepted");

  const deletedAtMs = Date.now();
  const marked = await call("DELETE", first);
  t.match(marked.body, { metadata: { finalizers: ["customresourcecleanup.apiextensions.k8s.io"] } });
  t.equal(conditionOf((await call("GET", first)).body, "Terminating"), "True InstanceDeletionPending");
  await waitFor(async () => (await call("GET", first)).statusCode === 404, { what: "the definition is gone" });
  t.ok(Date.now() - deletedAtMs >= 1_000, "it lingers for a whole second, wherever in a second it was deleted");
  await awaitCondition(server, second, "Established", "True InitialNamesAccepted");
});

t.test("a large definition frees a name that another one waits for", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const [first, second] = [`${definitions}/as.g.example.com`, `${definitions}/bs.g.example.com`];
  await call("POST", definitions, definition("as", "A", { description: "x".repeat(300_000) }));
  await awaitCondition(server, first, "Established", "True InitialNamesAccepted");
  await call("POST", definitions, definition("bs", "A"));
  await awaitCondition(server, second, "NamesAccepted", "False KindConflict");

  await call("DELETE", first);
  t.match(await awaitCondition(server, second, "Established", "True InitialNamesAccepted"), {
    status: { acceptedNames: { kind: "A" } },
  });
});

t.test("a flow schema is dangling while its priority level is missing", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const head = { apiVersion: "flowcontrol.apiserver.k8s.io/v1" };
  await call("POST", schemas, {
    ...head,
    kind: "FlowSchema",
    metadata: { name: "mine" },
    spec: { priorityLevelConfiguration: { name: "late" } },
  });
  await awaitCondition(server, `${schemas}/mine`, "Dangling", "True NotFound");
  await call("POST", levels, {
    ...head,
    kind: "PriorityLevelConfiguration",
    metadata: { name: "late" },
    spec: { type: "Limited", limited: { limitResponse: { type: "Reject" } } },
  });
  const found = await awaitCondition(server, `${schemas}/mine`, "Dangling", "False Found");
  const owners = listAt(objectAt(found, "metadata") ?? {}, "managedFields").filter(isObject);
  t.match(
    owners.find((owner) => owner["operation"] === "Apply"),
    {
      manager: "api-priority-and-fairness-config-consumer-v1",
      operation: "Apply",
      subresource: "status",
    },
  );
  await call("DELETE", `${levels}/late`);
  await awaitCondition(server, `${schemas}/mine`, "Dangling", "True NotFound");
});

t.test("aggregated APIs follow their services", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  await call("POST", apiServices, {
    apiVersion: "apiregistration.k8s.io/v1",
    kind: "APIService",
    metadata: { name: "v1.g.example.com" },
    spec: {
      group: "g.example.com",
      version: "v1",
      groupPriorityMinimum: 1,
      versionPriority: 1,
      insecureSkipTLSVerify: true,
      service: { namespace: "default", name: "s" },
    },
  });
  const mine = `${apiServices}/v1.g.example.com`;
  await awaitCondition(server, mine, "Available", "False ServiceNotFound");
  const service = { apiVersion: "v1", kind: "Service", metadata: { name: "s" }, spec: { ports: [{ port: 443 }] } };
  await call("POST", "/api/v1/namespaces/default/services", service);
  await awaitCondition(server, mine, "Available", "False EndpointsNotFound");
  await call("DELETE", "/api/v1/namespaces/default/services/s");
  await awaitCondition(server, mine, "Available", "False ServiceNotFound");
  const own = await awaitCondition(server, `${apiServices}/v1.apps`, "Available", "True Local");
  t.match(own, { metadata: { labels: { "kube-aggregator.kubernetes.io/automanaged": "onstart" } } });
});

t.test("the ServiceCIDR is ready, and each allocated address names its allocator", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const path = "/apis/networking.k8s.io/v1";
  const range = await awaitCondition(server, `${path}/servicecidrs/kubernetes`, "Ready", "True ");
  const owner = { manager: "kubernetes-service-cidr-controller", operation: "Apply", subresource: "status" };
  t.match(range, {
    metadata: { managedFields: [owner, { manager: "kube-apiserver", operation: "Update" }] },
    status: { conditions: [{ reason: "", message: "Kubernetes default Service CIDR is ready" }] },
  });
  const { body: address } = await server.call("GET", `${path}/ipaddresses/10.96.0.1`);
  t.match(address, { metadata: { managedFields: [{ manager: "kube-apiserver", operation: "Update" }] } });
  t.strictSame(address["spec"], { parentRef: { resource: "services", namespace: "default", name: "kubernetes" } });
});

t.test("a CSR records its requester, and is approved through its subresource", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const caller = await server.clientOf("jane", ["devs", "system:masters"]);
  const body = {
    apiVersion: "certificates.k8s.io/v1",
    kind: "CertificateSigningRequest",
    metadata: { name: "mine" },
    spec: { request: signingRequest, signerName: "example.com/s", usages: ["client auth"], username: "somebody else" },
  };
  const made = await caller("POST", requests, body);
  t.match(made.body, { spec: { username: "jane", groups: ["devs", "system:masters", "system:authenticated"] } });
  const approved = { ...made.body, status: { conditions: [{ type: "Approved", status: "True", reason: "Known" }] } };
  await call("PUT", `${requests}/mine/status`, approved);
  t.equal(conditionOf((await call("GET", `${requests}/mine`)).body, "Approved"), "", "not through its status");
  t.equal((await call("PUT", `${requests}/mine/approval`, approved)).statusCode, 200);
  const { body: found } = await call("GET", `${requests}/mine/approval`);
  t.equal(conditionOf(found, "Approved"), "True Known");
  const denied = { ...found, status: { conditions: [{ type: "Denied", status: "True" }] } };
  t.match((await call("PUT", `${requests}/mine/approval`, denied)).body, { code: 422, message: /may not remove/ });
});

const recorded = recordedFile("cluster/objects.jsonl");

t.test("every cluster begins with Kubernetes' levels and schemas", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const namesAt = async (path: string): Promise<readonly string[]> => {
    const { body } = await server.call("GET", path);
    return listAt(body, "items").map((item) => textAt(objectAt(item as JsonObject, "metadata"), "name"));
  };
  t.strictSame([...(await namesAt(levels))], priorityLevels().map(nameOf).sort());
  t.strictSame([...(await namesAt(schemas))], flowSchemas().map(nameOf).sort());
  t.ok((await namesAt(apiServices)).includes("v1."), "and with its own APIs");
});

const nameOf = (object: JsonObject): string => textAt(objectAt(object, "metadata"), "name");

t.test("the levels and schemas match those of a recorded kube-apiserver", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const objects = readFileSync(recorded, "utf8")
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => (JSON.parse(line) as { object: JsonObject }).object);
  // The other objects in the recording were created by the recording session.
  const isFirst = (object: JsonObject): boolean => {
    const { annotations, labels } = object["metadata"] as Record<string, Record<string, string> | undefined>;
    const made = labels?.["kube-aggregator.kubernetes.io/automanaged"] === "onstart";
    return made || annotations?.["apf.kubernetes.io/autoupdate-spec"] === "true";
  };
  for (const [kind, path] of [
    ["FlowSchema", schemas],
    ["PriorityLevelConfiguration", levels],
    ["APIService", apiServices],
  ] as const) {
    const all = objects.filter((object) => textAt(object, "kind") === kind && isFirst(object));
    t.ok(all.length > 7, `${all.length} recorded`);
    for (const object of all) {
      const { body } = await server.call("GET", `${path}/${nameOf(object)}`);
      t.strictSame(body["spec"], object["spec"], `${kind} ${nameOf(object)}`);
    }
  }
});
