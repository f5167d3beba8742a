// Authorization webhooks: their order, conditions, failures and caches, and the users that bypass them.
import { setTimeout as delay } from "node:timers/promises";
import t from "tap";
import { type JsonObject, objectAt, textAt } from "@triarch/apimachinery";
import { systemPlatform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { loadAuthorization } from "../src/configuration/access-control.ts";
import { startJsonServer, writeWebhookKubeconfig, writeYaml } from "./support/review-server.ts";
import { configMap, startTestServer } from "./support/test-server.ts";

const head = { apiVersion: "apiserver.config.k8s.io/v1", kind: "AuthorizationConfiguration" };
const builtIn = [
  { type: "Node", name: "node" },
  { type: "RBAC", name: "rbac" },
];
const configMaps = "/api/v1/namespaces/default/configmaps";
const rbac = "/apis/rbac.authorization.k8s.io/v1";

function webhookEntry(kubeConfigFile: string, fields: object = {}): object {
  const required = { timeout: "20s", subjectAccessReviewVersion: "v1", failurePolicy: "Deny" };
  return {
    type: "Webhook",
    name: "guard",
    webhook: { ...required, connectionInfo: { type: "KubeConfigFile", kubeConfigFile }, ...fields },
  };
}

const attributesOf = (review: JsonObject): JsonObject =>
  objectAt(objectAt(review, "spec") ?? {}, "resourceAttributes") ?? {};

t.test("a webhook before RBAC", async (t) => {
  const hook = await startJsonServer(t, (review) => ({
    status:
      textAt(attributesOf(review), "name") === "locked" ? { denied: true, reason: "it is locked" } : { allowed: false },
  }));
  const folder = t.testdir();
  const kubeconfig = writeWebhookKubeconfig(`${folder}/hook.yaml`, hook.url);
  const matching = {
    matchConditionSubjectAccessReviewVersion: "v1",
    matchConditions: [
      { expression: "has(request.resourceAttributes)" },
      { expression: "request.resourceAttributes.resource == 'configmaps'" },
    ],
  };
  const configFile = writeYaml(`${folder}/authz.yaml`, {
    ...head,
    authorizers: [webhookEntry(kubeconfig, matching), ...builtIn],
  });
  const server = await startTestServer({ authorization: { configFile } });
  t.teardown(() => server.close());
  const { call } = server;
  await call("POST", `${rbac}/clusterrolebindings`, {
    metadata: { name: "ann" },
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "cluster-admin" },
    subjects: [{ kind: "User", name: "ann" }],
  });
  const ann = await server.clientOf("ann", ["dev"]);
  await waitFor(async () => (await ann("GET", "/api/v1/pods")).statusCode === 200, { what: "RBAC allows" });
  t.equal((await ann("GET", "/api")).statusCode, 200);
  t.equal(hook.requests.length, 0, "a false condition skips it, even if another one fails");

  t.equal(
    (await ann("GET", `${configMaps}?labelSelector=a%3Db&fieldSelector=metadata.name!%3Dc`)).statusCode,
    200,
    "no opinion",
  );
  t.match(hook.requests[0]?.body, {
    apiVersion: "authorization.k8s.io/v1",
    spec: {
      user: "ann",
      groups: ["dev"],
      resourceAttributes: {
        verb: "list",
        version: "v1",
        labelSelector: { requirements: [{ key: "a", operator: "In", values: ["b"] }] },
        fieldSelector: { requirements: [{ key: "metadata.name", operator: "NotIn", values: ["c"] }] },
      },
    },
  });
  t.match(await ann("GET", `${configMaps}/locked`), { statusCode: 403, body: { message: /: it is locked$/ } });
  const review = { spec: { user: "ann", resourceAttributes: { verb: "get", resource: "configmaps", name: "locked" } } };
  const reviewed = await call("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", review);
  t.strictSame(reviewed.body["status"], { allowed: false, denied: true, reason: "it is locked" });

  t.equal((await ann("GET", configMaps)).statusCode, 200);
  hook.stop();
  await delay(1_100);
  t.equal((await ann("GET", configMaps)).statusCode, 200, "cached, also after the files have been polled");
  t.match(await ann("GET", `${configMaps}/other`), { statusCode: 500, body: { message: 'webhook "guard" failed' } });

  writeYaml(configFile, { ...head, authorizers: [webhookEntry(kubeconfig), ...builtIn] });
  await waitFor(async () => (await ann("GET", "/api/v1/pods")).statusCode === 500, {
    what: "it applies to everything",
  });
  for (const [name, groups, path] of [
    ["admin", ["system:masters"], configMaps],
    ["system:node:n1", ["system:nodes"], "/api/v1/services"],
    ["system:kube-scheduler", [], "/api/v1/pods"],
    ["system:kube-proxy", [], "/api/v1/services"],
    ["system:serviceaccount:kube-system:replicaset-controller", [], "/api/v1/pods"],
    ["system:serviceaccount:kube-system:local-path-provisioner", [], "/api"],
  ] as const) {
    t.equal((await (await server.clientOf(name, groups))("GET", path)).statusCode, 200, `${name} does not need it`);
  }
  t.equal((await server.anonymous()("GET", "/livez")).statusCode, 200);

  const silent = await startJsonServer(t, () => undefined);
  const lenient = webhookEntry(writeWebhookKubeconfig(`${folder}/silent.yaml`, silent.url), {
    failurePolicy: "NoOpinion",
    timeout: "100ms",
  });
  writeYaml(configFile, { ...head, authorizers: [lenient, ...builtIn] });
  await waitFor(async () => (await ann("GET", "/api/v1/pods")).statusCode === 200, { what: "a timeout is no opinion" });
});

t.test("a webhook after RBAC decides the checks inside a request too", async (t) => {
  const granted = new Set(["create configmaps", "create roles", "patch secrets"]);
  const hook = await startJsonServer(t, (review) => {
    const attributes = attributesOf(review);
    return { status: { allowed: granted.has(`${textAt(attributes, "verb")} ${textAt(attributes, "resource")}`) } };
  });
  const configFile = writeWebhookKubeconfig(`${t.testdir()}/hook.yaml`, hook.url);
  const server = await startTestServer({ authorization: { webhook: { configFile, unauthorizedTtlMs: 0 } } });
  t.teardown(() => server.close());
  const bob = await server.clientOf("bob", ["ops"]);
  t.equal((await bob("POST", configMaps, configMap("a"))).statusCode, 201);
  t.match(hook.requests, [{ body: { apiVersion: "authorization.k8s.io/v1beta1", spec: { group: ["ops"] } } }]);

  const policies = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolic";
  await server.call("POST", `${policies}ies`, {
    metadata: { name: "approved" },
    spec: {
      matchConstraints: {
        resourceRules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["configmaps"] }],
      },
      validations: [
        { expression: "authorizer.group('').resource('drafts').check('approve').allowed()", reason: "Forbidden" },
      ],
    },
  });
  await server.call("POST", `${policies}ybindings`, {
    metadata: { name: "approved" },
    spec: { policyName: "approved", validationActions: ["Deny"] },
  });
  const dryRun = () => bob("POST", `${configMaps}?dryRun=All`, configMap("b"));
  await waitFor(async () => (await dryRun()).statusCode === 403, { what: "the policy is in force" });

  const role = { metadata: { name: "r" }, rules: [{ apiGroups: [""], resources: ["pods"], verbs: ["get"] }] };
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "s" } };
  const applying = { "content-type": "application/apply-patch+yaml" };
  for (const [right, send] of [
    ["approve drafts", dryRun],
    ["escalate roles", () => bob("POST", `${rbac}/namespaces/default/roles`, role)],
    ["create secrets", () => bob("PATCH", "/api/v1/namespaces/default/secrets/s?fieldManager=t", secret, applying)],
    ["impersonate users", () => bob("GET", "/api", undefined, { "impersonate-user": "carl" })],
  ] as const) {
    t.equal((await send()).statusCode, 403, `without ${right}`);
    granted.add(right);
    t.ok((await send()).statusCode < 300, `with ${right}`);
  }
});

t.test("invalid fields are rejected with their path", async (t) => {
  const folder = t.testdir();
  const kubeconfig = writeWebhookKubeconfig(`${folder}/hook.yaml`, "https://127.0.0.1:1");
  const withWebhook = (fields: object) => [...builtIn, webhookEntry(kubeconfig, fields)];
  const matching = (expression: string) =>
    withWebhook({ matchConditionSubjectAccessReviewVersion: "v1", matchConditions: [{ expression }] });
  for (const [authorizers, problem] of [
    [[builtIn[1]], "authorizers: must include the types Node and RBAC"],
    [[...builtIn, { type: "ABAC", name: "abac" }], "authorizers[2].type: must be one of Node, RBAC, Webhook"],
    [[...builtIn, { type: "Webhook", name: "guard" }], "authorizers[2].webhook: must be set"],
    [withWebhook({ timeout: "31s" }), "authorizers[2].webhook.timeout: must be above 0s and at most 30s"],
    [withWebhook({ authorizedTTL: "soon" }), "webhook.authorizedTTL: must be a duration"],
    [withWebhook({ connectionInfo: { type: "InClusterConfig" } }), "connectionInfo.type: must be KubeConfigFile"],
    [matching("request.usr == 'a'"), "matchConditions[0].expression: compilation failed"],
    [matching("request.user"), "matchConditions[0].expression: must evaluate to bool, not string"],
    [[...builtIn, webhookEntry(`${folder}/missing`)], "authorizers[2].webhook.connectionInfo.kubeConfigFile: ENOENT"],
  ] as const) {
    const configFile = writeYaml(`${folder}/authz.yaml`, { ...head, authorizers });
    await t.rejects(
      loadAuthorization(systemPlatform, { configFile }, () => undefined),
      { message: problem },
      problem,
    );
  }
});
