// The largest objects with what an administrator adds: webhooks, policies, conversion and selectable fields.
import type { JsonObject, JsonValue } from "@triarch/apimachinery";
import {
  configMap,
  configMaps,
  definition,
  definitions,
  list,
  map,
  patch,
  pod,
  pods,
  post,
  thing,
  things,
  work,
  type WorkCase,
  type WorkRequest,
} from "./requests.ts";

const admission = "/apis/admissionregistration.k8s.io/v1";
const table = "application/json;as=Table;g=meta.k8s.io;v=v1";
const schema = {
  type: "object",
  "x-kubernetes-preserve-unknown-fields": true,
  properties: { color: { type: "string" } },
};
const densest = { color: "red", a: list(490_000, () => ({})) };
const widest = { color: "red", ...map(140_000, 0) };
const containers = list(7_000, (i) => ({ name: `c${i}`, image: "i" }));
const get = (path: string, accept = "application/json"): WorkRequest => ({ method: "GET", path, headers: { accept } });
const define = (group: string, crd = definition(group, schema)) => [post(definitions, crd), get(things(group))];

/** Each case has a label of its own, so that no other case meets its webhooks and policies. */
function matching(name: string) {
  const rule = { apiGroups: ["*"], apiVersions: ["*"], operations: ["CREATE", "UPDATE", "DELETE"], resources: ["*"] };
  return { rule, objectSelector: { matchLabels: { case: name } } };
}

function labelled(name: string, object: JsonObject): JsonObject {
  return { ...object, metadata: { name, labels: { case: name } } };
}

function webhooks(name: string, clientConfig: JsonObject): WorkRequest[] {
  const { rule, objectSelector } = matching(name);
  const matchConditions = [{ name: "c", expression: "object == null || has(object.spec)" }];
  const common = { clientConfig, rules: [rule], objectSelector, matchConditions, sideEffects: "None" };
  const webhook = { ...common, name: "hook.a.test", admissionReviewVersions: ["v1"], timeoutSeconds: 30 };
  return ["mutating", "validating"].map((kind) =>
    post(`${admission}/${kind}webhookconfigurations`, { metadata: { name }, webhooks: [webhook] }),
  );
}

function policies(name: string, { hasParams = false } = {}): WorkRequest[] {
  const { rule, objectSelector } = matching(name);
  const metadata = { name };
  const common = {
    matchConstraints: { resourceRules: [{ ...rule, operations: ["CREATE", "UPDATE"] }], objectSelector },
    ...(hasParams && { paramKind: { apiVersion: "v1", kind: "ConfigMap" } }),
  };
  const paramRef = { name: `${name}-params`, namespace: "default", parameterNotFoundAction: "Deny" };
  const binding = { policyName: name, ...(hasParams && { paramRef }) };
  const expression = hasParams ? "size(params.data) > 0" : "object.spec != {} && object != oldObject";
  const jsonPatch = { expression: '[JSONPatch{op: "add", path: "/metadata/labels/seen", value: "true"}]' };
  const mutations = [{ patchType: "JSONPatch", jsonPatch }];
  return [
    post(`${admission}/validatingadmissionpolicies`, { metadata, spec: { ...common, validations: [{ expression }] } }),
    post(`${admission}/validatingadmissionpolicybindings`, {
      metadata,
      spec: { ...binding, validationActions: ["Deny"] },
    }),
    post(`${admission}/mutatingadmissionpolicies`, {
      metadata,
      spec: { ...common, mutations, reinvocationPolicy: "IfNeeded" },
    }),
    post(`${admission}/mutatingadmissionpolicybindings`, { metadata, spec: binding }),
  ];
}

function admissionCases(kind: string, configure: (name: string, hook: JsonObject) => WorkRequest[]): WorkCase[] {
  const created = (name: string, hook: JsonObject, spec: JsonValue): WorkRequest[] => [
    ...configure(name, hook),
    ...define(name),
    post(things(name), labelled(name, thing(name, spec))),
  ];
  const [a, b, c, d, e] = [`${kind}1`, `${kind}2`, `${kind}3`, `${kind}4`, `${kind}5`];
  return [
    work(`${kind}: the densest list`, 201, (hook) => created(a, hook, densest)),
    work(`${kind}: the widest map`, 201, (hook) => created(b, hook, widest)),
    work(`${kind}: the densest list, patched`, 200, (hook) => [
      ...created(c, hook, densest),
      patch(`${things(c)}/${c}`, "merge", { spec: { color: "blue" } }),
    ]),
    work(`${kind}: the densest list, deleted`, 200, (hook) => [
      ...created(d, hook, densest),
      { method: "DELETE", path: `${things(d)}/${d}` },
    ]),
    work(`${kind}: the largest pod`, 201, (hook) => [
      ...configure(e, hook),
      post(pods, labelled(e, pod(e, {}, { containers }))),
    ]),
  ];
}

/** It is stored as v1 and also served as v2, both with a selectable field. */
function versioned(group: string, clientConfig: JsonObject | undefined, specs: readonly JsonValue[]): WorkRequest[] {
  const base = definition(group, schema);
  const spec = base["spec"] as JsonObject & { readonly versions: readonly [JsonObject] };
  const first = { ...spec.versions[0], selectableFields: [{ jsonPath: ".spec.color" }] };
  const conversion = clientConfig && {
    strategy: "Webhook",
    webhook: { clientConfig, conversionReviewVersions: ["v1"] },
  };
  const versions = [first, { ...first, name: "v2", storage: false }];
  const objects = specs.map((own, i) => post(things(group), { ...thing(group, own), metadata: { name: `t${i}` } }));
  return [...define(group, { ...base, spec: { ...spec, versions, ...(conversion && { conversion }) } }), ...objects];
}

const inV2 = (group: string, query = ""): string => `${things(group).replace("/v1/", "/v2/")}${query}`;
const selected = "?fieldSelector=spec.color%3Dred";
const watched = "watch=1&timeoutSeconds=15";
const manySmall = list(110, () => ({ color: "red", a: list(3_000, () => ({})) }));

/** A namespace with every built-in restriction, and a pod in it. */
function restrictedPod(name: string, container: JsonObject, spec: JsonObject = {}): WorkRequest[] {
  const modes = ["enforce", "warn", "audit"].map((mode): [string, string] => [
    `pod-security.kubernetes.io/${mode}`,
    mode === "enforce" ? "baseline" : "restricted",
  ]);
  const namespace = `/api/v1/namespaces/${name}`;
  const limits = [
    { type: "Container", default: { cpu: "1m" }, max: { cpu: "1" } },
    { type: "Pod", max: { cpu: "100" } },
  ];
  const hard = { cpu: "1000", pods: "10" };
  return [
    post("/api/v1/namespaces", { metadata: { name, labels: Object.fromEntries(modes) } }),
    post(`${namespace}/limitranges`, { metadata: { name }, spec: { limits } }),
    post(`${namespace}/resourcequotas`, { metadata: { name }, spec: { hard } }),
    patch(`${namespace}/resourcequotas/${name}/status`, "merge", { status: { hard, used: { cpu: "0", pods: "0" } } }),
    post(`${namespace}/pods`, pod(name, container, spec)),
  ];
}

const costly = (i: number): string => `object.data.all(a, object.data.all(b, a != "${i}"))`;

/** Its expressions are quadratic in the keys of a small ConfigMap, and each is within its cost limit. */
function costlyPolicy(name: string, kind: "mutating" | "validating", spec: JsonObject): WorkRequest[] {
  const { rule, objectSelector } = matching(name);
  const matchConstraints = { resourceRules: [{ ...rule, operations: ["CREATE"] }], objectSelector };
  const binding = { policyName: name, ...(kind === "validating" && { validationActions: ["Deny"] }) };
  return [
    post(`${admission}/${kind}admissionpolicies`, { metadata: { name }, spec: { matchConstraints, ...spec } }),
    post(`${admission}/${kind}admissionpolicybindings`, { metadata: { name }, spec: binding }),
    post(configMaps, labelled(name, configMap(name, map(350, "")))),
  ];
}

const owners = list(20_000, (i) => ({ apiVersion: "v1", kind: "Pod", name: "p", uid: `${i}` }));

export const extensionCases: readonly WorkCase[] = [
  ...admissionCases("webhook", webhooks),
  ...admissionCases("policy", (name) => policies(name)),
  work("policy: the widest parameters", 201, () => [
    post(configMaps, configMap("params-params", map(140_000, ""))),
    ...policies("params", { hasParams: true }),
    post(configMaps, labelled("params", configMap("params", {}))),
  ]),
  work("policy: costly variables in one expression", 201, () =>
    costlyPolicy("variables", "validating", {
      variables: list(8, (i) => ({ name: `v${i}`, expression: costly(i) })),
      validations: [{ expression: list(8, (i) => `variables.v${i}`).join(" && ") }],
    }),
  ),
  work("policy: many costly mutations", 201, () =>
    costlyPolicy("mutations", "mutating", {
      reinvocationPolicy: "Never",
      mutations: list(20, (i) => ({
        patchType: "JSONPatch",
        jsonPatch: { expression: `[JSONPatch{op: "add", path: "/metadata/labels/m", value: string(${costly(i)})}]` },
      })),
    }),
  ),
  work("plugins: the most containers", 201, () => restrictedPod("r1", {}, { containers: containers.slice(0, 3_000) })),
  work("plugins: too many containers", 422, () =>
    restrictedPod("r2", {}, { containers: list(20_000, (i) => ({ name: `c${i}`, image: "i" })) }),
  ),
  work("plugins: far too many containers", 413, () =>
    restrictedPod("r8", {}, { containers: list(100_000, (i) => ({ name: `c${i}`, image: "i" })) }),
  ),
  work("plugins: the most variables", 201, () => restrictedPod("r3", { env: list(110_000, () => ({ name: "a" })) })),
  work("plugins: the most tolerations", 201, () =>
    restrictedPod("r4", {}, { tolerations: list(40_000, (i) => ({ key: `k${i}` })) }),
  ),
  work("plugins: the most volumes", 201, () =>
    restrictedPod("r5", {}, { volumes: list(30_000, (i) => ({ name: `v${i}` })) }),
  ),
  work("plugins: the most owners", 201, () => post(configMaps, configMap("r6", {}, { ownerReferences: owners }))),
  work("plugins: labels, patched", 200, () => [
    post(configMaps, configMap("r7", {}, { labels: map(140_000, "") })),
    patch(`${configMaps}/r7`, "merge", { data: { a: "b" } }),
  ]),
  work("conversion: a list of the largest", 200, (hook) => [
    ...versioned("v1", hook, [densest, widest]),
    get(inV2("v1")),
  ]),
  work("conversion: a list of many", 200, (hook) => [...versioned("v2", hook, manySmall), get(inV2("v2"))]),
  work("conversion: selected, as a table", 200, (hook) => [
    ...versioned("v3", hook, [densest, widest]),
    get(inV2("v3", selected), table),
  ]),
  work("conversion: selected, and watched", 200, (hook) => [
    ...versioned("v4", hook, [densest, widest]),
    get(inV2("v4", `${selected}&${watched}`)),
  ]),
  work("conversion: one object", 200, (hook) => [...versioned("v5", hook, [densest]), get(`${inV2("v5")}/t0`)]),
  work("selectable: the densest list", 201, () => versioned("s1", undefined, [densest])),
  work("selectable: the widest map", 201, () => versioned("s2", undefined, [widest])),
  work("selectable: selected", 200, () => [
    ...versioned("s3", undefined, [densest, widest]),
    get(things("s3") + selected),
  ]),
];
