// Stored roles and bindings authorize their subjects, and users cannot grant permissions that they lack.
import t from "tap";
import { findResource } from "@triarch/api";
import type { JsonObject, MutableObject } from "@triarch/apimachinery";
import { type PolicyRule } from "@triarch/auth";
import { assertDefined } from "@triarch/base";
import { roleEscalation } from "../src/admission/role-escalation.ts";
import type { ListResult } from "@triarch/api-storage";
import { configMap, startTestServer, type TestClient } from "./support/test-server.ts";
import { rbacChain } from "./support/rbac-chain.ts";

const rbac = "/apis/rbac.authorization.k8s.io/v1";
const maps = "/api/v1/namespaces/default/configmaps";
const apiGroup = "rbac.authorization.k8s.io";

function rule(verbs: readonly string[], resources: readonly string[]): JsonObject {
  return { verbs, apiGroups: [""], resources };
}

function binding(name: string, role: string, subject: JsonObject, kind = "ClusterRole"): JsonObject {
  return { metadata: { name }, roleRef: { apiGroup, kind, name: role }, subjects: [subject] };
}

const jane = { kind: "User", apiGroup, name: "jane" };

async function made(call: TestClient, path: string, body: JsonObject): Promise<void> {
  const { statusCode, text } = await call("POST", path, body);
  if (statusCode !== 201) throw new Error(text);
}

t.test("bindings apply in their scope for as long as they exist", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const asJane = await server.clientOf("jane", ["dev"]);
  t.equal((await asJane("GET", maps)).statusCode, 403);
  await made(call, `${rbac}/namespaces/default/roles`, {
    metadata: { name: "maps" },
    rules: [rule(["list"], ["configmaps"])],
  });
  await made(call, `${rbac}/namespaces/default/rolebindings`, binding("maps", "maps", jane, "Role"));
  t.equal((await asJane("GET", maps)).statusCode, 200);
  t.equal((await asJane("GET", "/api/v1/configmaps")).statusCode, 403, "that is every namespace");
  t.equal((await asJane("POST", maps, configMap("a"))).statusCode, 403);
  await call("DELETE", `${rbac}/namespaces/default/rolebindings/maps`);
  t.equal((await asJane("GET", maps)).statusCode, 403);

  await made(call, `${rbac}/clusterrolebindings`, binding("lookers", "view", { kind: "Group", apiGroup, name: "dev" }));
  t.equal((await asJane("GET", "/api/v1/configmaps")).statusCode, 200);
  t.equal((await asJane("GET", "/api/v1/secrets")).statusCode, 403, "who looks sees no secrets");
  t.equal((await asJane("POST", maps, configMap("a"))).statusCode, 403);
  await made(call, `${rbac}/namespaces/default/rolebindings`, binding("worker", "admin", jane));
  t.equal((await asJane("POST", maps, configMap("a"))).statusCode, 201, "roles are put together from others");

  const account = { kind: "ServiceAccount", namespace: "default", name: "default" };
  await made(call, `${rbac}/clusterrolebindings`, binding("account", "cluster-admin", account));
  const user = "system:serviceaccount:default:default";
  const attributes = { verb: "delete", resource: "nodes" };
  const review = { spec: { user, resourceAttributes: attributes } };
  t.match((await call("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", review)).body, {
    status: { allowed: true },
  });
});

t.test("reviews and rejections name the deciding binding or the missing roles", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const statusFor = async (spec: JsonObject) =>
    (await call("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", { spec })).body["status"];
  const listing = (namespace: string): JsonObject => ({
    resourceAttributes: { verb: "list", resource: "pods", namespace },
  });
  t.same(await statusFor({ user: "jane", ...listing("default") }), { allowed: false });
  await made(call, `${rbac}/namespaces/default/rolebindings`, binding("lost", "none", jane, "Role"));
  const missing = 'RBAC: role.rbac.authorization.k8s.io "none" not found';
  t.same(await statusFor({ user: "jane", ...listing("default") }), { allowed: false, reason: missing });
  const asJane = await server.clientOf("jane", ["dev"]);
  t.match((await asJane("GET", maps)).body, {
    message: `configmaps is forbidden: User "jane" cannot list resource "configmaps" in API group "" in the namespace "default": ${missing}`,
  });
  const account = { kind: "ServiceAccount", name: "robot" };
  await made(call, `${rbac}/namespaces/default/rolebindings`, {
    ...binding("robots", "view", account),
    subjects: [{ ...account, namespace: "default" }],
  });
  const robot = { user: "system:serviceaccount:default:robot" };
  const why = 'RBAC: allowed by RoleBinding "robots/default" of ClusterRole "view" to ServiceAccount "robot/default"';
  t.same(await statusFor({ ...robot, ...listing("default") }), { allowed: true, reason: why });
  t.same(await statusFor({ ...robot, ...listing("") }), { allowed: false });
  await made(call, `${rbac}/clusterrolebindings`, binding("lookers", "view", { kind: "Group", apiGroup, name: "dev" }));
  t.same(await statusFor({ groups: ["dev"], ...listing("") }), {
    allowed: true,
    reason: 'RBAC: allowed by ClusterRoleBinding "lookers" of ClusterRole "view" to Group "dev"',
  });
  t.same(await statusFor({ groups: ["system:authenticated"], nonResourceAttributes: { verb: "get", path: "/apis" } }), {
    allowed: true,
    reason:
      'RBAC: allowed by ClusterRoleBinding "system:discovery" of ClusterRole "system:discovery" to Group "system:authenticated"',
  });
});

t.test("granting permissions requires holding them, or escalate and bind", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const asJane = await server.clientOf("jane", ["dev"]);
  const roles = `${rbac}/namespaces/default/roles`;
  await made(call, `${rbac}/namespaces/default/rolebindings`, binding("admin", "admin", jane));
  t.equal(
    (await asJane("POST", roles, { metadata: { name: "a" }, rules: [rule(["get"], ["secrets"])] })).statusCode,
    201,
  );
  const nodes = { metadata: { name: "b" }, rules: [rule(["get", "list"], ["nodes"]), rule(["get"], ["pods"])] };
  t.match(await asJane("POST", roles, nodes), {
    statusCode: 403,
    body: {
      message:
        'roles.rbac.authorization.k8s.io "b" is forbidden: user "jane" (groups=["dev" "system:authenticated"]) is attempting ' +
        'to grant RBAC permissions not currently held:\n{APIGroups:[""], Resources:["nodes"], Verbs:["get" "list"]}',
    },
  });
  const bindings = `${rbac}/namespaces/default/rolebindings`;
  t.equal((await asJane("POST", bindings, binding("c", "cluster-admin", jane))).statusCode, 403);
  t.equal((await asJane("POST", bindings, binding("c", "view", jane))).statusCode, 201);
  t.equal((await asJane("POST", bindings, binding("d", "none", jane))).statusCode, 404);

  const more = { verbs: ["escalate", "bind"], apiGroups: [apiGroup], resources: ["roles", "clusterroles"] };
  await made(call, roles, { metadata: { name: "more" }, rules: [more] });
  await made(call, bindings, binding("more", "more", jane, "Role"));
  t.equal((await asJane("POST", roles, nodes)).statusCode, 201);
  t.equal((await asJane("POST", bindings, binding("e", "cluster-admin", jane))).statusCode, 201);
});

t.test("labelling a role requires its permissions, because labels drive aggregation", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const asJane = await server.clientOf("jane", ["dev"]);
  const all = { verbs: ["*"], apiGroups: ["*"], resources: ["*"] };
  const keep = { verbs: ["get", "patch"], apiGroups: [apiGroup], resources: ["clusterroles"] };
  const aggregationRule = { clusterRoleSelectors: [{ matchLabels: { part: "of-sum" } }] };
  await made(call, `${rbac}/clusterroles`, { metadata: { name: "strong" }, rules: [all] });
  await made(call, `${rbac}/clusterroles`, { metadata: { name: "keeper" }, rules: [keep] });
  await made(call, `${rbac}/clusterroles`, { metadata: { name: "sum" }, aggregationRule, rules: [] });
  for (const role of ["keeper", "sum"]) await made(call, `${rbac}/clusterrolebindings`, binding(role, role, jane));

  const mergePatch = { "content-type": "application/merge-patch+json" };
  const change = async (role: string, body: JsonObject): Promise<number> =>
    (await asJane("PATCH", `${rbac}/clusterroles/${role}`, body, mergePatch)).statusCode;
  t.equal(await change("strong", { metadata: { labels: { part: "of-sum" } } }), 403);
  t.equal((await asJane("GET", "/api/v1/secrets")).statusCode, 403);
  t.equal(await change("strong", { metadata: { finalizers: ["example.com/hold"] } }), 200, "garbage collectors may");
  t.equal(await change("keeper", { metadata: { labels: { part: "of-sum" } } }), 200, "these rights she has");
  t.equal(await change("sum", { aggregationRule: null }), 403, "nor may she take a sum apart");
});

t.test("a role that was made a moment ago at another server can be bound", async (t) => {
  const view: PolicyRule = { verbs: ["get"], apiGroups: [""], resources: ["pods"] };
  let isKnown = false;
  const list = async (): Promise<ListResult> => {
    isKnown = true;
    return { items: [], resourceVersion: "1" };
  };
  const plugin = roleEscalation({ list }, rbacChain([view]), {
    rulesFor: () => [view],
    rulesOf: () => (isKnown ? [view] : undefined),
  });
  const resource = assertDefined(findResource(apiGroup, "v1", "rolebindings"), "bindings are served");
  const user = { name: "jane", uid: "", groups: [] };
  const object = binding("new", "new", jane, "Role") as MutableObject;
  await plugin.validateCreate?.({ resource, namespace: "default", user, warnings: [], object });
  t.ok(isKnown, "the store was read before the role was reported missing");
});
