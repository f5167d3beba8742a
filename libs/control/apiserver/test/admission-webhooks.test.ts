// Admission webhooks, against a test webhook with scripted responses.
import t from "tap";
import { isObject, type JsonObject, type JsonValue, objectAt, textAt } from "@triarch/apimachinery";
import { waitFor } from "@triarch/test-support";
import { configMap, startTestServer, type TestClient } from "./support/test-server.ts";
import { startWebhook, type TestWebhook } from "./support/test-webhook.ts";

const group = "/apis/admissionregistration.k8s.io/v1";
const maps = "/api/v1/namespaces/default/configmaps";

async function configure(call: TestClient, kind: string, hook: TestWebhook, more: JsonObject = {}): Promise<void> {
  const name = `${kind.toLowerCase()}.example.com`;
  const webhook = {
    name,
    clientConfig: hook.clientConfig,
    rules: [{ apiGroups: [""], apiVersions: ["v1"], resources: ["configmaps"], operations: ["*"] }],
    admissionReviewVersions: ["v1"],
    sideEffects: "None",
    timeoutSeconds: 1,
    ...more,
  };
  const path = `${group}/${kind.toLowerCase()}webhookconfigurations`;
  const { statusCode, text } = await call("POST", path, { metadata: { name }, webhooks: [webhook] });
  if (statusCode !== 201) throw new Error(text);
}

function patchOf(...operations: JsonValue[]): JsonObject {
  const patch = Buffer.from(JSON.stringify(operations)).toString("base64");
  return { allowed: true, patch, patchType: "JSONPatch" };
}

t.test("a validating webhook denies with its own message", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const hook = await startWebhook(t, (request) => {
    const isBad = textAt(objectAt(objectAt(request, "object") ?? {}, "data") ?? {}, "a") === "bad";
    return isBad ? { allowed: false, status: { message: "a is bad", code: 418 } } : { allowed: true, warnings: ["hm"] };
  });
  const matchConditions = [{ name: "named", expression: "!object.metadata.name.startsWith('free')" }];
  await configure(call, "Validating", hook, { matchConditions });
  t.match(await call("POST", maps, configMap("a", { a: "bad" })), {
    statusCode: 418,
    body: { message: 'admission webhook "validating.example.com" denied the request: a is bad' },
  });
  t.equal((await call("POST", maps, configMap("free", { a: "bad" }))).statusCode, 201, "its conditions do not hold");
  const made = await call("POST", maps, configMap("a"));
  t.match(made, { statusCode: 201, headers: { warning: '299 - "hm"' } });
  t.match(hook.requests.at(-1), {
    kind: { group: "", version: "v1", kind: "ConfigMap" },
    resource: { group: "", version: "v1", resource: "configmaps" },
    name: "a",
    namespace: "default",
    operation: "CREATE",
    userInfo: { username: "admin", groups: ["system:masters"] },
    object: { kind: "ConfigMap", apiVersion: "v1", data: { a: "1" } },
    oldObject: null,
    dryRun: false,
  });
});

t.test("a mutating webhook changes the object, and the result is validated", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const add = { op: "add", path: "/data/added", value: "yes" };
  const hook = await startWebhook(t, () => patchOf(add));
  await configure(call, "Mutating", hook);
  t.match((await call("POST", maps, configMap("a"))).body, { data: { a: "1", added: "yes" } });
  t.match((await call("PUT", `${maps}/a`, configMap("a", { a: "2" }))).body, { data: { a: "2", added: "yes" } });
  t.equal(hook.requests.length, 2, "it is not reinvoked for its own change");

  hook.respond = () => patchOf({ op: "add", path: "/data/not~1a~1key", value: "x" });
  t.match(await call("POST", maps, configMap("b")), { statusCode: 422, body: { reason: "Invalid" } });
  hook.respond = () => patchOf({ op: "test", path: "/data/a", value: "?" });
  t.equal((await call("POST", maps, configMap("b"))).statusCode, 500);
  hook.respond = () => ({ allowed: true, patch: "e30=" });
  t.match((await call("POST", maps, configMap("b"))).body, {
    message:
      'Internal error occurred: failed calling webhook "mutating.example.com": received invalid webhook response: ' +
      "webhook returned response.patch but not response.patchType",
  });
});

t.test("an object stays in the namespace, and under the name, that the client may write", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const leases = "/apis/coordination.k8s.io/v1/namespaces/default/leases";
  const sets = "/apis/apps/v1/namespaces/default/replicasets";
  const template = { metadata: { labels: { a: "b" } }, spec: { containers: [{ name: "c", image: "i" }] } };
  const set = { metadata: { name: "s" }, spec: { selector: { matchLabels: { a: "b" } }, template } };
  t.equal((await call("POST", maps, configMap("old"))).statusCode, 201);
  t.equal((await call("POST", sets, set)).statusCode, 201);
  const hook = await startWebhook(t, () => patchOf({ op: "add", path: "/metadata/namespace", value: "kube-system" }));
  const rules = [{ apiGroups: ["*"], apiVersions: ["*"], resources: ["*/*"], operations: ["*"] }];
  await configure(call, "Mutating", hook, { rules });
  const expectRejection = async (method: string, path: string, body: JsonObject): Promise<void> => {
    const { statusCode, text } = await call(method, path, body);
    t.ok([400, 422].includes(statusCode), `${method} ${path}: ${text}`);
  };
  const move = async (): Promise<void> => {
    await expectRejection("PUT", `${maps}/old`, configMap("old", { a: "2" }));
    await expectRejection("PUT", `${sets}/s/status`, { ...set, status: { replicas: 0 } });
  };
  const lease = { metadata: { name: "a" }, spec: {} };
  await expectRejection("POST", maps, configMap("a"));
  await expectRejection("PUT", `${leases}/a`, lease);
  await move();
  hook.respond = () => patchOf({ op: "add", path: "/metadata/name", value: "other" });
  await expectRejection("PUT", `${leases}/a`, lease);
  await move();
});

t.test("a user who may update but not create is rejected before webhooks are called", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const rbac = "/apis/rbac.authorization.k8s.io/v1/namespaces/default";
  const apiGroup = "rbac.authorization.k8s.io";
  const rules = [{ verbs: ["get", "update"], apiGroups: ["coordination.k8s.io"], resources: ["leases"] }];
  const roleRef = { apiGroup, kind: "Role", name: "r" };
  await server.call("POST", `${rbac}/roles`, { metadata: { name: "r" }, rules });
  const subjects = [{ kind: "User", apiGroup, name: "jane" }];
  await server.call("POST", `${rbac}/rolebindings`, { metadata: { name: "r" }, roleRef, subjects });
  const hook = await startWebhook(t, () => ({ allowed: true }));
  await configure(server.call, "Validating", hook, {
    rules: [{ apiGroups: ["*"], apiVersions: ["*"], resources: ["leases"], operations: ["*"] }],
  });
  const asJane = await server.clientOf("jane", []);
  const path = "/apis/coordination.k8s.io/v1/namespaces/default/leases/a";
  t.equal((await asJane("PUT", path, { metadata: { name: "a" }, spec: {} })).statusCode, 403);
  t.same(hook.requests, []);
});

t.test("a webhook with reinvocation is called again after later changes", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const hook = await startWebhook(t, (request) => {
    const data = objectAt(objectAt(request, "object") ?? {}, "data");
    const count = isObject(data) ? Object.keys(data).length : 0;
    return count > 1 ? { allowed: true } : patchOf({ op: "add", path: "/data/count", value: String(count) });
  });
  await configure(server.call, "Mutating", hook, { reinvocationPolicy: "IfNeeded" });
  t.match((await server.call("POST", maps, configMap("a"))).body, { data: { count: "1" } });
  t.equal(hook.requests.length, 2);
});

t.test("a failed call follows the failure policy, and dry runs have no side effects", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const hook = await startWebhook(t, () => undefined);
  await configure(call, "Validating", hook, { sideEffects: "None" });
  const late = await call("POST", maps, configMap("a"));
  t.match(late, { statusCode: 500, body: { reason: "InternalError", message: /failed calling.*deadline exceeded$/ } });
  const path = `${group}/validatingwebhookconfigurations/validating.example.com`;
  const change = (value: JsonObject) =>
    call(
      "PATCH",
      path,
      Object.entries(value).map(([field, to]) => ({ op: "add", path: `/webhooks/0/${field}`, value: to })),
      { "content-type": "application/json-patch+json" },
    );
  t.equal((await change({ failurePolicy: "Ignore" })).statusCode, 200);
  t.equal((await call("POST", maps, configMap("a"))).statusCode, 201);
  hook.respond = () => ({ allowed: false });
  t.match((await call("DELETE", `${maps}/a`)).body, {
    code: 400,
    message: 'admission webhook "validating.example.com" denied the request without explanation',
  });
  t.equal((await call("DELETE", path)).statusCode, 200, "webhooks do not keep their own configuration");
  t.equal((await call("DELETE", `${maps}/a`)).statusCode, 200);
});

t.test("webhooks see pod connections and scales under their own kinds", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const hook = await startWebhook(t, (request) => ({ allowed: textAt(request, "subResource") !== "attach" }));
  const rule = (group: string, resource: string, operation: string): JsonObject => ({
    apiGroups: [group],
    apiVersions: ["v1"],
    resources: [resource],
    operations: [operation],
  });
  await configure(call, "Validating", hook, {
    rules: [rule("", "pods/*", "CONNECT"), rule("apps", "deployments/scale", "UPDATE")],
  });
  const attached = await call("GET", "/api/v1/namespaces/default/pods/p/attach?container=c&stdin=true&stdout=true");
  t.match(attached, { statusCode: 400, body: { message: /denied the request/ } });
  t.match(hook.requests.at(-1), {
    kind: { group: "", version: "v1", kind: "PodAttachOptions" },
    subResource: "attach",
    name: "p",
    operation: "CONNECT",
    object: { kind: "PodAttachOptions", apiVersion: "v1", stdin: true, stdout: true, container: "c" },
    options: null,
  });
  t.equal(
    (await call("GET", "/api/v1/namespaces/default/pods/p/exec?command=ls")).statusCode,
    404,
    "there is no such pod",
  );

  const deployments = "/apis/apps/v1/namespaces/default/deployments";
  const template = { metadata: { labels: { a: "b" } }, spec: { containers: [{ name: "c", image: "i" }] } };
  const spec = { replicas: 1, selector: { matchLabels: { a: "b" } }, template };
  t.equal((await call("POST", deployments, { metadata: { name: "d" }, spec })).statusCode, 201);
  const merge = { "content-type": "application/merge-patch+json" };
  t.equal((await call("PATCH", `${deployments}/d/scale`, { spec: { replicas: 3 } }, merge)).statusCode, 200);
  t.match(hook.requests.at(-1), {
    kind: { group: "autoscaling", version: "v1", kind: "Scale" },
    object: { kind: "Scale", spec: { replicas: 3 } },
    oldObject: { kind: "Scale", spec: { replicas: 1 } },
  });
});

t.test("every webhook response gives the client a message", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const hook = await startWebhook(t, () => undefined);
  await configure(call, "Mutating", hook, { timeoutSeconds: 10 });
  const deep = `${"[".repeat(50_000)}${"]".repeat(50_000)}`;
  const deepPatch = Buffer.from(`[{"op":"add","path":"/data/b","value":${deep}}]`).toString("base64");
  const responses: readonly (readonly [response: JsonObject, code: number, message?: RegExp])[] = [
    [{ allowed: true, patch: deepPatch, patchType: "JSONPatch" }, 500, /undecodable patch.*exceeded max depth$/],
    [{ allowed: true, patch: "!!!", patchType: "JSONPatch" }, 500, /undecodable patch/],
    [{ allowed: false, status: { code: 1_000_000 } }, 500, /denied the request/],
    [{ allowed: false, status: { code: 400.5 } }, 500, /denied the request/],
    [{ allowed: false, status: { code: 200, details: "x", message: 5 } }, 400, /denied the request/],
    [{ allowed: true, auditAnnotations: { a: { b: 1 } }, warnings: [{}, 5, "x\r\ny: z\0"] }, 201],
  ];
  for (const [response, code, message] of responses) {
    hook.respond = () => response;
    const { statusCode, body } = await call("POST", maps, configMap("a"));
    t.match({ statusCode, body }, { statusCode: code, body: message === undefined ? {} : { code, message } });
  }
});

t.test("a webhook for one version of a custom resource receives all versions", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  const versions = ["v1", "v2"].map((name) => ({ name, served: true, storage: name === "v2", schema }));
  const names = { plural: "carts", singular: "cart", kind: "Cart" };
  await call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
    metadata: { name: "carts.example.com" },
    spec: { group: "example.com", scope: "Namespaced", names, versions },
  });
  const carts = "/apis/example.com/v2/namespaces/default/carts";
  await waitFor(async () => (await call("GET", carts)).statusCode === 200, { what: "carts to be served" });
  const hook = await startWebhook(t, () => patchOf({ op: "add", path: "/added", value: "yes" }));
  await configure(call, "Mutating", hook, {
    rules: [{ apiGroups: ["example.com"], apiVersions: ["v1"], resources: ["carts"], operations: ["*"] }],
  });
  const made = await call("POST", carts, { apiVersion: "example.com/v2", kind: "Cart", metadata: { name: "a" } });
  t.match(made.body, { apiVersion: "example.com/v2", added: "yes" });
  t.match(hook.requests.at(-1), {
    kind: { group: "example.com", version: "v1", kind: "Cart" },
    requestKind: { version: "v2" },
    object: { apiVersion: "example.com/v1" },
  });
});

t.test("mutating webhooks see generateName and may set the name; validating webhooks see the name", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const names = {
    named: patchOf({ op: "add", path: "/metadata/name", value: "by-the-hook" }),
    free: { allowed: true },
  };
  const hook = await startWebhook(t, (request) => {
    const prefix = textAt(objectAt(objectAt(request, "object") ?? {}, "metadata"), "generateName");
    return prefix === "named-" ? names.named : names.free;
  });
  const validator = await startWebhook(t, () => ({ allowed: true }));
  await configure(call, "Mutating", hook);
  await configure(call, "Validating", validator);
  const create = (generateName: string) => call("POST", maps, { metadata: { generateName } });
  const nameOf = (object: JsonObject | undefined): string => textAt(objectAt(object ?? {}, "metadata"), "name");
  const { body } = await create("free-");
  t.match(nameOf(body), /^free-.{5}$/);
  const [seen, validated] = [hook.requests.at(-1) ?? {}, validator.requests.at(-1) ?? {}];
  t.same([seen["name"], nameOf(objectAt(seen, "object"))], [undefined, ""]);
  t.same([validated["name"], nameOf(objectAt(validated, "object"))], [nameOf(body), nameOf(body)]);
  t.equal(nameOf((await create("named-")).body), "by-the-hook");
});
