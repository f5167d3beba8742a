// Impersonation: its headers, its permissions, and the resulting user.
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import http2 from "node:http2";
import https from "node:https";
import { text } from "node:stream/consumers";
import t from "tap";
import { StatusError } from "@triarch/apimachinery";
import { createAuthorizer, type PolicyRule, type RequestAttributes, type UserInfo } from "@triarch/auth";
import { impersonate } from "../src/identity/impersonation.ts";
import { wantedUser } from "../src/identity/impersonation-headers.ts";
import { startTestServer, testCa, token } from "./support/test-server.ts";

const server = await startTestServer();
t.teardown(() => server.close());
const { call } = server;
const whoAmI = "/apis/authentication.k8s.io/v1/selfsubjectreviews";
const selfReview = { apiVersion: "authentication.k8s.io/v1", kind: "SelfSubjectReview" };

async function seenAs(headers: Readonly<Record<string, string>>): Promise<unknown> {
  return userOf((await call("POST", whoAmI, selfReview, headers)).text);
}

/** Sends repeated headers over HTTP/2 and HTTP/1.1. */
async function seenTwice(headers: Readonly<Record<string, string[]>>): Promise<readonly unknown[]> {
  const own = { authorization: `Bearer ${token}`, "content-type": "application/json", ...headers };
  const ca = testCa.certificatePem;
  const session = http2.connect(server.url, { ca });
  const second = session.request({ ":method": "POST", ":path": whoAmI, ...own });
  const secondText = text(second.end(JSON.stringify(selfReview)));
  const first = https.request(server.url + whoAmI, { ca, method: "POST", headers: own, agent: false });
  first.end(JSON.stringify(selfReview));
  const [reply] = (await once(first, "response")) as [IncomingMessage];
  const texts = [await secondText, await text(reply)];
  session.close();
  return texts.map(userOf);
}

function userOf(review: string): unknown {
  return (JSON.parse(review) as { readonly status?: { readonly userInfo?: unknown } }).status?.userInfo;
}

t.test("kubectl --as, --as-group, --as-uid, --as-user-extra", async (t) => {
  t.same(await seenAs({ "impersonate-user": "jane" }), { username: "jane", groups: ["system:authenticated"] });
  const all = {
    "Impersonate-User": ["jane"],
    "Impersonate-Uid": ["42"],
    "Impersonate-Group": ["dev, all", "ops"],
    "Impersonate-Extra-Example.com%2fscopes": ["view", "edit"],
  };
  const user = {
    username: "jane",
    uid: "42",
    groups: ["dev, all", "ops", "system:authenticated"],
    extra: { "example.com/scopes": ["view", "edit"] },
  };
  t.same(await seenTwice(all), [user, user]);
  t.match(await seenAs({ "impersonate-user": "system:serviceaccount:ns:robot" }), {
    groups: ["system:serviceaccounts", "system:serviceaccounts:ns", "system:authenticated"],
  });
});

t.test("the request has the impersonated user's permissions", async (t) => {
  t.match((await call("GET", "/api/v1/nodes", undefined, { "impersonate-user": "jane" })).body, {
    code: 403,
    message: /nodes is forbidden: User "jane" cannot list resource "nodes"/,
  });
  const servers = { "impersonate-user": "jane", "impersonate-group": "system:masters" };
  t.equal((await call("GET", "/api/v1/nodes", undefined, servers)).statusCode, 200);
});

t.test("groups without a user are rejected, and so is a caller without permission", async (t) => {
  t.match((await call("GET", "/version", undefined, { "impersonate-group": "dev" })).body, {
    code: 400,
    message: "requested impersonate-group: dev without impersonating a user name",
  });
  const jane = await server.clientOf("jane", []);
  t.match((await jane("GET", "/api/v1/namespaces/a/pods", undefined, { "impersonate-user": "bob" })).body, {
    code: 403,
    reason: "Forbidden",
    message:
      'pods is forbidden: User "jane" cannot impersonate-on:user-info:list resource "pods" in API group "" in the namespace "a"',
  });
  t.equal((await jane("GET", "/version", undefined, { "impersonate-user": "bob" })).statusCode, 403);
});

const listPods: RequestAttributes = {
  kind: "resource",
  verb: "list",
  apiGroup: "",
  resource: "pods",
  subresource: "",
  namespace: "a",
  name: "",
};
const jane: UserInfo = { name: "jane", uid: "", groups: [] };

/** The user that jane may impersonate under `rules`, or the rejection message. */
function tryImpersonation(
  rules: readonly PolicyRule[],
  wanted: Partial<UserInfo>,
  requestor = jane,
): UserInfo | string {
  const authorizer = createAuthorizer({ rulesFor: () => rules });
  try {
    return impersonate(authorizer, requestor, { name: "bob", uid: "", groups: [], extra: {}, ...wanted }, listPods);
  } catch (error) {
    return error instanceof StatusError ? error.status.message : String(error);
  }
}

t.test("plain impersonation needs permission for each attribute", async (t) => {
  const rule = (apiGroup: string, ...resources: string[]): PolicyRule => ({
    verbs: ["impersonate"],
    apiGroups: [apiGroup],
    resources,
  });
  const users = rule("", "users");
  t.match(tryImpersonation([users], {}), { name: "bob", groups: ["system:authenticated"] });
  t.match(tryImpersonation([users], { name: "system:anonymous" }), { groups: ["system:unauthenticated"] });
  t.match(tryImpersonation([users], { groups: ["dev"] }), /impersonate-on:user-info:list/);
  t.match(tryImpersonation([users, rule("", "groups")], { groups: ["dev"] }), {
    groups: ["dev", "system:authenticated"],
  });
  t.type(tryImpersonation([users], { uid: "1" }), "string");
  t.match(tryImpersonation([users, rule("authentication.k8s.io", "uids")], { uid: "1" }), { uid: "1" });
  const scopes = rule("authentication.k8s.io", "userextras/scopes");
  t.match(tryImpersonation([users, scopes], { extra: { scopes: ["view"] } }), { extra: { scopes: ["view"] } });
  t.type(tryImpersonation([users, scopes], { extra: { other: ["view"] } }), "string");
  t.type(tryImpersonation([users], { name: "system:serviceaccount:a:robot" }), "string");
});

t.test("constrained impersonation covers only the named actions, and never system:masters", async (t) => {
  const on = (mode: string, verb: string): PolicyRule => ({
    verbs: [`impersonate-on:${mode}:${verb}`],
    apiGroups: [""],
    resources: ["pods"],
  });
  const may = (mode: string, resource: string, ...resourceNames: string[]): PolicyRule => ({
    verbs: [`impersonate:${mode}`],
    apiGroups: ["authentication.k8s.io"],
    resources: [resource],
    resourceNames,
  });
  const users = may("user-info", "users", "bob");
  const groups = may("user-info", "groups");
  t.match(tryImpersonation([on("user-info", "list"), users], {}), { name: "bob" });
  t.match(
    tryImpersonation([on("user-info", "get"), users], {}),
    /cannot impersonate-on:user-info:list resource "pods"/,
  );
  t.match(
    tryImpersonation([on("user-info", "list"), users], { name: "eve" }),
    /users\.authentication\.k8s\.io "eve" is forbidden/,
  );
  t.match(
    tryImpersonation([on("user-info", "list"), users, groups], { groups: ["system:masters"] }),
    /impersonating the system:masters group is not allowed/,
  );
  t.match(tryImpersonation([on("user-info", "list"), users, groups], { groups: ["a", "b", "c", "d"] }), {
    name: "bob",
  });

  const node = { name: "system:node:n1" };
  const nodeGroups = ["system:nodes", "system:authenticated"];
  t.match(tryImpersonation([on("arbitrary-node", "list"), may("arbitrary-node", "nodes", "n1")], node), {
    groups: nodeGroups,
  });
  const own = [on("associated-node", "list"), may("associated-node", "nodes")];
  t.type(tryImpersonation(own, node), "string");
  const agent = {
    name: "system:serviceaccount:a:agent",
    uid: "",
    groups: [],
    extra: { "authentication.kubernetes.io/node-name": ["n1"] },
  };
  t.match(tryImpersonation(own, node, agent), { groups: nodeGroups });
  t.type(tryImpersonation(own, { name: "system:node:n2" }, agent), "string");
});

t.test("a request without the headers does not impersonate", async (t) => {
  t.equal(wantedUser({ accept: "*/*" }, ["Accept", "*/*"]), undefined);
  t.equal(wantedUser({ "impersonate-user": "" }, ["Impersonate-User", ""]), undefined);
});
