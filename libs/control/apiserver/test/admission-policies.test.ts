// ValidatingAdmissionPolicies and their bindings, from a write to its response.
import t from "tap";
import type { JsonObject } from "@triarch/apimachinery";
import { type TestResponse, configMap, startTestServer, type TestClient } from "./support/test-server.ts";

const group = "/apis/admissionregistration.k8s.io/v1";
const maps = "/api/v1/namespaces/default/configmaps";
const mapRule = { apiGroups: [""], apiVersions: ["v1"], resources: ["configmaps"], operations: ["*"] };

async function made(reply: Promise<TestResponse>): Promise<JsonObject> {
  const { statusCode, text, body } = await reply;
  if (statusCode !== 201) throw new Error(text);
  return body;
}

/** A policy for ConfigMaps with one binding of the same name. */
async function policy(call: TestClient, name: string, spec: JsonObject, binding: JsonObject = {}): Promise<void> {
  const matchConstraints = { resourceRules: [mapRule] };
  await made(
    call("POST", `${group}/validatingadmissionpolicies`, { metadata: { name }, spec: { matchConstraints, ...spec } }),
  );
  const bound = { policyName: name, validationActions: ["Deny"], ...binding };
  await made(call("POST", `${group}/validatingadmissionpolicybindings`, { metadata: { name }, spec: bound }));
}

t.test("a failed validation is rejected with the policy's message", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  await policy(call, "sizes", {
    variables: [{ name: "data", expression: "has(object.data) ? object.data : {}" }],
    matchConditions: [{ name: "not-free", expression: "!object.metadata.name.startsWith('free')" }],
    validations: [
      { expression: "size(variables.data) <= 1", messageExpression: "'has ' + string(size(variables.data)) + ' keys'" },
      { expression: "!('secret' in variables.data)", message: "no secrets", reason: "Forbidden" },
      { expression: "request.operation == 'CREATE' || object.data == oldObject.data" },
    ],
    matchConstraints: { resourceRules: [{ ...mapRule, operations: ["CREATE", "UPDATE"] }] },
  });

  const start = "ValidatingAdmissionPolicy 'sizes' with binding 'sizes' denied request: ";
  const tooMany = `${start}has 2 keys`;
  t.match(await call("POST", maps, configMap("a", { a: "1", b: "2" })), {
    statusCode: 422,
    body: {
      reason: "Invalid",
      message: `configmaps "a" is forbidden: ${tooMany}`,
      details: { name: "a", kind: "configmaps", causes: [{ message: tooMany }] },
    },
  });
  t.match(await call("POST", maps, configMap("a", { secret: "1" })), {
    statusCode: 403,
    body: { reason: "Forbidden", message: `configmaps "a" is forbidden: ${start}no secrets` },
  });
  t.equal((await call("POST", maps, configMap("free", { a: "1", b: "2" }))).statusCode, 201, "a condition exempts it");
  t.equal((await call("POST", maps, configMap("a", { a: "1" }))).statusCode, 201);
  const last = "failed expression: request.operation == 'CREATE' || object.data == oldObject.data";
  t.match(await call("PUT", `${maps}/a`, configMap("a", { a: "2" })), {
    body: { message: `configmaps "a" is forbidden: ${start}${last}` },
  });
  t.equal((await call("DELETE", `${maps}/a`)).statusCode, 200, "no rule for deletes");
});

t.test("a binding selects the actions and the scope", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  await made(call("POST", "/api/v1/namespaces", { metadata: { name: "strict", labels: { level: "high" } } }));
  const validations = [{ expression: "false", message: "never" }];
  await policy(call, "warns", { validations }, { validationActions: ["Warn", "Audit"] });
  const matchResources = { namespaceSelector: { matchLabels: { level: "high" } } };
  await policy(call, "denies", { validations }, { matchResources });

  const warned = await call("POST", maps, configMap("a"));
  t.equal(warned.statusCode, 201);
  const text = "Validation failed for ValidatingAdmissionPolicy 'warns' with binding 'warns': never";
  t.match(warned.headers["warning"], `299 - "${text}"`);
  const rejected = await call("POST", "/api/v1/namespaces/strict/configmaps", configMap("a"));
  t.match(rejected.body, { message: /'denies' with binding 'denies' denied request: never/ });
  const dry = await call("DELETE", "/api/v1/namespaces/default/configmaps/a?dryRun=All");
  t.match(dry.headers["warning"], `299 - "${text}"`, "deletes are validated too");
});

t.test("parameters come from objects", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const spec = {
    paramKind: { apiVersion: "v1", kind: "Secret" },
    validations: [{ expression: "object.metadata.name != params.metadata.labels.banned", message: "banned" }],
  };
  const paramRef = { selector: { matchLabels: { use: "ban" } }, parameterNotFoundAction: "Deny" };
  await policy(call, "bans", spec, { paramRef });
  const attempt = async (name: string): Promise<unknown> => {
    const { statusCode, body } = await call("POST", `${maps}?dryRun=All`, configMap(name));
    return statusCode === 201 ? "made" : body["message"];
  };
  const start = "is forbidden: ValidatingAdmissionPolicy 'bans' with binding 'bans' denied request: ";
  const why = "failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction";
  t.equal(await attempt("x"), `configmaps "x" ${start}${why}`);
  for (const banned of ["x", "y"]) {
    const metadata = { name: banned, labels: { use: "ban", banned } };
    await made(call("POST", "/api/v1/namespaces/default/secrets", { metadata }));
  }
  t.equal(await attempt("x"), `configmaps "x" ${start}banned`);
  t.equal(await attempt("y"), `configmaps "y" ${start}banned`);
  t.equal(await attempt("z"), "made");
});

t.test("mutating policies change objects, by configuration and by patch", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const matchConstraints = { resourceRules: [{ ...mapRule, operations: ["CREATE", "UPDATE"] }] };
  const mutate = async (name: string, mutations: readonly JsonObject[]): Promise<void> => {
    const spec = { matchConstraints, mutations, failurePolicy: "Fail", reinvocationPolicy: "Never" };
    const variables = [{ name: "owner", expression: "request.userInfo.username" }];
    await made(
      call("POST", `${group}/mutatingadmissionpolicies`, { metadata: { name }, spec: { ...spec, variables } }),
    );
    await made(
      call("POST", `${group}/mutatingadmissionpolicybindings`, { metadata: { name }, spec: { policyName: name } }),
    );
  };
  const labels = 'Object{metadata: Object.metadata{labels: {"owner": variables.owner}}}';
  const add = '[JSONPatch{op: "add", path: "/data/" + jsonpatch.escapeKey("added"), value: string(size(object.data))}]';
  await mutate("labels", [
    { patchType: "ApplyConfiguration", applyConfiguration: { expression: labels } },
    { patchType: "JSONPatch", jsonPatch: { expression: add } },
  ]);
  const map = { ...configMap("a"), metadata: { name: "a", labels: { mine: "1" } } };
  t.match((await call("POST", maps, map)).body, {
    metadata: { labels: { mine: "1", owner: "admin" } },
    data: { a: "1", added: "1" },
  });
  await mutate("fails", [
    { patchType: "JSONPatch", jsonPatch: { expression: "[JSONPatch{op: object.data.none, path: '/x'}]" } },
  ]);
  t.match(await call("POST", maps, configMap("b")), {
    statusCode: 403,
    body: { reason: "Invalid", message: /^policy 'fails' with binding 'fails' denied request: .*no such key: none$/ },
  });
});

t.test("errors follow the failure policy, and expressions can use the authorizer", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const validations = [{ expression: "object.data.missing == 'x'" }];
  await policy(call, "lenient", { failurePolicy: "Ignore", validations });
  const check = "authorizer.group('').resource('secrets').namespace('default').check('get').allowed()";
  await policy(call, "access", { validations: [{ expression: `${check} && request.userInfo.username == 'admin'` }] });
  t.equal((await call("POST", maps, configMap("a"))).statusCode, 201);
  await policy(call, "severe", { validations });
  const message = /severe.* expression 'object.data.missing == 'x'' resulted in error: no such key: missing$/;
  t.match((await call("POST", maps, configMap("b"))).body, { reason: "Invalid", message });
  const policies = `${group}/validatingadmissionpolicies`;
  t.equal((await call("DELETE", `${policies}/severe`)).statusCode, 200, "policies do not apply to policies");
  t.equal((await call("POST", maps, configMap("b"))).statusCode, 201);
});
