// CEL admission policies that reject or mutate Deployments, each only in its own namespace.
import type { JsonObject } from "@triarch/apimachinery";
import type { ApiClient } from "./api-client.ts";
import { conformance } from "./conformance.ts";
import { until } from "../support/until.ts";

const test = await conformance();
const waitMs = 30_000;
const root = "/apis/admissionregistration.k8s.io/v1";

/** Creates a policy for Deployments and its binding. @returns a function that deletes both */
async function bind(api: ApiClient, namespace: string, sort: string, spec: JsonObject): Promise<() => Promise<void>> {
  const namespaceSelector = { matchLabels: { [namespace]: "true" } };
  await api.patch(`/api/v1/namespaces/${namespace}`, { metadata: { labels: namespaceSelector.matchLabels } });
  const rule = { apiGroups: ["apps"], apiVersions: ["v1"], resources: ["deployments"] };
  const resourceRules = [{ ...rule, operations: ["CREATE", "UPDATE"] }];
  const name = `${namespace}.policy.example.com`;
  const plural = sort.toLowerCase().replace(/policy$/, "polic");
  await api.create(`${root}/${plural}ies`, {
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: sort,
    metadata: { name },
    spec: { matchConstraints: { namespaceSelector, resourceRules }, ...spec },
  });
  await api.create(`${root}/${plural}ybindings`, {
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: `${sort}Binding`,
    metadata: { name },
    spec: {
      policyName: name,
      matchResources: { namespaceSelector },
      ...(sort.startsWith("Validating") ? { validationActions: ["Deny"] } : {}),
    },
  });
  return async () => {
    await api.delete(`${root}/${plural}ybindings/${name}`);
    await api.delete(`${root}/${plural}ies/${name}`);
  };
}

function workload(kind: string, name: string, replicas: number): JsonObject {
  const labels = { app: "nginx" };
  const template = { metadata: { labels }, spec: { containers: [{ name: "nginx", image: "nginx:latest" }] } };
  const spec = { replicas, selector: { matchLabels: labels }, template };
  return { apiVersion: "apps/v1", kind, metadata: { name, labels }, spec };
}

function testValidation(name: string, allowedReplicas: number, spec: (namespace: string) => JsonObject): void {
  test(`a policy validates with ${name}`, async (t, api, namespace) => {
    const unbind = await bind(api, namespace, "ValidatingAdmissionPolicy", spec(namespace));
    const path = (resource: string): string => `/apis/apps/v1/namespaces/${namespace}/${resource}`;
    const rejected = await until("the policy to reject", waitMs, async () => {
      const response = await api.call("POST", path("deployments"), workload("Deployment", "marker-deployment", 1));
      if (response.code !== 201) return response;
      await api.delete(`${path("deployments")}/marker-deployment`);
      return undefined;
    });
    t.hasStrict([rejected.code, rejected.body["reason"]], [422, "Invalid"]);
    const made = await api.create(path("deployments"), workload("Deployment", "replicated", allowedReplicas));
    t.hasStrict(made, { spec: { replicas: allowedReplicas } }, "what fulfils it is made");
    await api.create(path("replicasets"), workload("ReplicaSet", "non-replicated", 1));
    t.pass("and other kinds");
    await unbind();
  });
}

/** @param mark a substring that only the mutated object contains */
function testMutation(expression: string, change: JsonObject, mark: string): void {
  test(`a policy applies ${expression}`, async (t, api, namespace) => {
    const mutations = [{ patchType: "ApplyConfiguration", applyConfiguration: { expression } }];
    const unbind = await bind(api, namespace, "MutatingAdmissionPolicy", { mutations, reinvocationPolicy: "Never" });
    const path = `/apis/apps/v1/namespaces/${namespace}/deployments`;
    const isChanged = async (): Promise<JsonObject | undefined> => {
      const made = await api.create(`${path}?dryRun=All`, workload("Deployment", "test-deployment", 1));
      return JSON.stringify(made).includes(mark) ? made : undefined;
    };
    await until("the policy to change", waitMs, isChanged);
    t.hasStrict(await api.create(path, workload("Deployment", "test-deployment", 1)), change);
    await unbind();
  });
}

testValidation("the object and its namespace", 2, (namespace) => ({
  validations: [
    {
      expression: "object.spec.replicas > 1",
      // Adding a string and a number fails, so the rejection uses a fallback message.
      messageExpression: "'wants replicas > 1, got ' + object.spec.replicas",
    },
    { expression: `namespaceObject.metadata.name == '${namespace}'`, message: "the wrong namespace" },
  ],
}));
testValidation("variables", 3, () => ({
  variables: [
    { name: "replicas", expression: "object.spec.replicas" },
    { name: "oddReplicas", expression: "variables.replicas % 2 == 1" },
  ],
  validations: [{ expression: "variables.replicas > 1" }, { expression: "variables.oddReplicas" }],
}));
testMutation("Object{spec: Object.spec{replicas: 1337}}", { spec: { replicas: 1337 } }, "1337");
testMutation(
  'Object{metadata: Object.metadata{annotations: {"mutated-by": "admission-policy"}}}',
  { metadata: { annotations: { "mutated-by": "admission-policy" } } },
  "admission-policy",
);
