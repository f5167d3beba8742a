// Objects with many values take another path, through worker threads. It must behave as the ordinary one does.
import { isProtobuf } from "@triarch/api";
import t from "tap";
import { parse } from "yaml";
import { systemPlatform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { TurnBudget } from "../src/request/turn-budget.ts";
import { configMap, pod, startTestServer, type TestClient, type TestResponse } from "./support/test-server.ts";
import { startWebhook } from "./support/test-webhook.ts";

t.setTimeout(170_000);
const server = await startTestServer();
t.teardown(() => server.close());

interface Body {
  metadata: { resourceVersion: string; managedFields?: object[] };
  spec?: { hostname: string };
  status: { phase: string };
  data: { a: string };
  rows: { cells: string[] }[];
  items: object[];
  object: Body;
  message: string;
}

const call = (...request: Parameters<TestClient>) => server.call(...request) as Promise<TestResponse & { body: Body }>;
const namespace = "/api/v1/namespaces/default";
const maps = `${namespace}/configmaps`;
const mergePatch = { "content-type": "application/merge-patch+json" };
const table = { accept: "application/json;as=Table;g=meta.k8s.io;v=v1" };
const list = <T>(length: number, item: (i: number) => T) => Array.from({ length }, (_, i) => item(i));
const keys = (count: number) => Object.fromEntries(list(count, (i) => [`k${i.toString(36)}`, ""]));
/** Commas make a document count as large, at little cost to the test. */
const annotations = { commas: ",".repeat(30_000) };

t.test("a workflow with thousands of nodes in its status", async (t) => {
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  const versions = [{ name: "v1", served: true, storage: true, schema }];
  await call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
    metadata: { name: "flows.a.test" },
    spec: { group: "a.test", scope: "Cluster", names: { plural: "flows", kind: "Flow" }, versions },
  });
  const flows = "/apis/a.test/v1/flows";
  await waitFor(async () => (await call("GET", flows)).statusCode === 200, { what: "it is served" });
  const nodes = Object.fromEntries(list(5_000, (i) => [`n${i}`, keys(10)]));
  const flow = { apiVersion: "a.test/v1", kind: "Flow", metadata: { name: "f" }, status: { nodes } };
  const created = await call("POST", flows, flow);
  t.equal(created.statusCode, 201);
  t.equal(created.body.metadata.managedFields?.length, 1);
  const patch = () => call("PATCH", `${flows}/f`, { status: { phase: "Done" } }, mergePatch);
  const { body } = await patch();
  t.equal(body.status.phase, "Done");
  t.equal((await patch()).body.metadata.resourceVersion, body.metadata.resourceVersion, "no change, no write");
  t.equal((await call("PUT", `${flows}/f`, created.body)).statusCode, 409);
  t.equal((await call("DELETE", `${flows}/f`)).statusCode, 200);
});

t.test("an object that does not fit as JSON is stored as Kubernetes would store it", async (t) => {
  const escaped = { a: "\u0001".repeat(400_000) };
  t.equal((await call("POST", maps, configMap("escaped", escaped))).statusCode, 201);
  t.ok(isProtobuf((await server.store.get("/registry/configmaps/default/escaped")).rows[0]!.value));
  t.ok((await call("GET", `${maps}/escaped`)).body.data.a === escaped.a);

  const longKeys = Object.fromEntries(list(4_000, (i) => [`${i}`.padEnd(250, "k"), ""]));
  const created = await call("POST", maps, configMap("long-keys", longKeys));
  t.same([created.statusCode, created.body.metadata.managedFields], [201, undefined]);
  const asApply = { "content-type": "application/apply-patch+yaml" };
  const applied = await call("PATCH", `${maps}/applied?fieldManager=m`, configMap("applied", longKeys), asApply);
  t.match(applied.body.message, /too large/, "apply depends on the managed fields");
});

t.test("lists and watches keep the order of large and small objects", async (t) => {
  const from = (await call("GET", `${maps}?labelSelector=mixed`)).body.metadata.resourceVersion;
  const names = ["a", "b", "c", "d", "e"];
  for (const [i, name] of names.entries())
    await call("POST", maps, { metadata: { name, labels: { mixed: "" }, ...(i % 2 === 0 && { annotations }) } });
  const get = (query: string, headers: Record<string, string>) =>
    call("GET", `${maps}?labelSelector=mixed${query}`, undefined, headers);
  t.same(
    (await get("", table)).body.rows.map(({ cells }) => cells[0]),
    names,
  );
  const json = await get("", {});
  t.equal(json.headers["content-length"], undefined, "few items are streamed too if they are large");
  t.same((parse((await get("", { accept: "application/yaml" })).text) as Body).items, json.body.items);
  const events = await get(`&watch=1&timeoutSeconds=2&resourceVersion=${from}`, table);
  t.same(
    events.text
      .trim()
      .split("\n")
      .map((line) => (JSON.parse(line) as Body).object.rows[0]?.cells[0]),
    names,
  );
});

t.test("admission, warnings, dry runs and authorization apply", async (t) => {
  const patch = btoa(JSON.stringify([{ op: "add", path: "/spec/hostname", value: "hooked" }]));
  const hook = await startWebhook(t, ({ name }) => ({
    allowed: name !== "denied",
    patch,
    patchType: "JSONPatch",
    warnings: ["seen"],
  }));
  const rules = [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] }];
  await call("POST", "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations", {
    metadata: { name: "hook" },
    webhooks: [
      {
        name: "hook.a.test",
        clientConfig: hook.clientConfig,
        rules,
        sideEffects: "None",
        admissionReviewVersions: ["v1"],
      },
    ],
  });
  const create = (name: string, query = "", client = call) =>
    client("POST", `${namespace}/pods${query}`, { ...pod(name), metadata: { name, annotations } });
  await waitFor(async () => (await create("p", "?dryRun=All")).body.spec?.hostname === "hooked", {
    what: "the webhook is called",
  });
  t.match(await create("p"), {
    statusCode: 201,
    headers: { warning: /seen/ },
    body: { spec: { hostname: "hooked", serviceAccountName: "default" } },
  });
  t.match((await create("denied")).body.message, /denied the request/);
  t.equal((await create("other", "", (await server.clientOf("nobody", [])) as typeof call)).statusCode, 403);
});

t.test("policies apply, with their parameters, the authorizer and the namespace", async (t) => {
  const admission = "/apis/admissionregistration.k8s.io/v1";
  const resourceRules = [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["secrets"] }];
  const common = { matchConstraints: { resourceRules }, paramKind: { apiVersion: "v1", kind: "ConfigMap" } };
  const binding = { policyName: "p", paramRef: { name: "limits", parameterNotFoundAction: "Deny" } };
  const validations = [
    { expression: "object.metadata.labels.seen == namespaceObject.metadata.name", message: "not mutated" },
    { expression: "object.metadata.name != params.data.banned", message: "banned" },
    { expression: "authorizer.group('').resource('nodes').check('get').allowed()", message: "no administrator" },
  ];
  const expression = '[JSONPatch{op: "add", path: "/metadata/labels", value: {"seen": namespaceObject.metadata.name}}]';
  const mutations = [{ patchType: "JSONPatch", jsonPatch: { expression } }];
  const metadata = { name: "p" };
  await call("POST", `${admission}/mutatingadmissionpolicies`, {
    metadata,
    spec: { ...common, mutations, reinvocationPolicy: "Never" },
  });
  await call("POST", `${admission}/mutatingadmissionpolicybindings`, { metadata, spec: binding });
  await call("POST", `${admission}/validatingadmissionpolicies`, { metadata, spec: { ...common, validations } });
  await call("POST", `${admission}/validatingadmissionpolicybindings`, {
    metadata,
    spec: { ...binding, validationActions: ["Deny"] },
  });
  const create = (name: string, client = call) =>
    client("POST", `${namespace}/secrets`, { metadata: { name, annotations } });
  t.match((await create("a")).body.message, "no params found");
  await call("POST", maps, configMap("limits", { banned: "b" }));
  t.match(await create("a"), { statusCode: 201, body: { metadata: { labels: { seen: "default" } } } });
  t.match((await create("b")).body.message, "denied request: banned");

  await call("POST", "/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings", {
    metadata,
    roleRef: { kind: "ClusterRole", name: "cluster-admin" },
    subjects: [{ kind: "User", name: "ann" }],
  });
  t.match((await create("c", (await server.clientOf("ann", [])) as typeof call)).body.message, "no administrator");
  await call(
    "PATCH",
    `${admission}/validatingadmissionpolicybindings/p`,
    { spec: { validationActions: ["Warn"] } },
    mergePatch,
  );
  t.match(await create("b"), { statusCode: 201, headers: { warning: /banned/ } }, "a changed binding takes effect");
});

t.test("a Service takes its address and returns it", async (t) => {
  const spec = { clusterIP: "10.96.0.77", ports: [{ port: 80 }] };
  const create = async (name: string) =>
    (await call("POST", `${namespace}/services`, { metadata: { name, annotations }, spec })).statusCode;
  t.same([await create("first"), await create("second")], [201, 422]);
  await call("DELETE", `${namespace}/services/first`);
  t.equal(await create("second"), 201);
});

t.test("concurrent patches all take effect", async (t) => {
  await call("POST", maps, { metadata: { name: "shared", annotations } });
  await Promise.all(
    Object.keys(keys(12)).map((key) => call("PATCH", `${maps}/shared`, { data: { [key]: "" } }, mergePatch)),
  );
  t.same((await call("GET", `${maps}/shared`)).body.data, keys(12));
});

t.test("tasks beyond a turn's budget wait for later turns, in order", async (t) => {
  const budget = new TurnBudget(systemPlatform, 1);
  const done: number[] = [];
  const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3);
  const tasks = list(3, (i) => budget.run(() => [block(), done.push(i)]));
  t.same(done, [0]);
  await Promise.all(tasks.map(async (task) => task));
  t.same(done, [0, 1, 2]);
});
