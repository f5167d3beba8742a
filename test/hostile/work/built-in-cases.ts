// The most expensive requests that we know for built-in kinds, at the limits of bytes and of values.
import { encodeProtobuf } from "@triarch/api";
import type { JsonObject } from "@triarch/apimachinery";
import {
  apply,
  configMap,
  configMaps,
  definitions,
  filled,
  fullBytes,
  fullValues,
  list,
  map,
  nested,
  patch,
  pod,
  pods,
  post,
  put,
  work,
  type WorkCase,
  type WorkRequest,
} from "./requests.ts";

const reviews = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
/** Managed fields repeat every key of a map, and add two or three values for each item of a list. */
const keysMax = fullValues / 2;
const itemsMax = fullValues / 6;

const review = (requirements: readonly JsonObject[]): WorkRequest =>
  post(reviews, { spec: { resourceAttributes: { verb: "list", labelSelector: { requirements } } } });
const yaml = (body: string): WorkRequest => post(configMaps, body, "yaml");
const protobuf = (path: string, kind: string, object: JsonObject): WorkRequest =>
  post(path, encodeProtobuf("v1", kind, object), "vnd.kubernetes.protobuf");
const wide = (name: string): WorkRequest => post(configMaps, configMap(name, map(keysMax, "")));
const env = (prefix: string, count = itemsMax): JsonObject[] => list(count, (i) => ({ name: `${prefix}${i}` }));
const templates = "/api/v1/namespaces/default/podtemplates";
const template = (name: string, variables: readonly JsonObject[]): JsonObject => ({
  apiVersion: "v1",
  kind: "PodTemplate",
  metadata: { name },
  template: { spec: { containers: [{ name: "c", image: "i", env: variables }] } },
});
const managers = (count: number, fields: number): JsonObject[] =>
  list(count, (i) => ({
    manager: `m${i}`,
    operation: "Apply",
    apiVersion: "v1",
    fieldsType: "FieldsV1",
    fieldsV1: { "f:data": map(fields, {}, "f:k") },
  }));

export const decodingCases: readonly WorkCase[] = [
  work("json: a million empty objects", 413, () => post(pods, filled('{"spec":{"containers":[', "{},", "{}]}}"))),
  work("json: open brackets", 400, () => post(pods, filled("", "[", ""))),
  work("json: a syntax error after escapes", 400, () => post(configMaps, filled('{"a":"', "\\u0041", '"!'))),
  work("json: wrong types", 400, () => post(pods, pod("p", { args: list(fullValues, () => 1) }))),
  work("json: unknown fields", 400, () =>
    post(`${configMaps}?fieldValidation=Strict`, map(fullValues, 1, "k".repeat(20))),
  ),
  work("json: unknown fields under a huge key", 400, () =>
    post(`${definitions}?fieldValidation=Strict`, {
      spec: { versions: [{ schema: { openAPIV3Schema: { properties: { ["k".repeat(2e6)]: map(fullValues, 1) } } } }] },
    }),
  ),
  work("json: repeated keys", 400, () =>
    post(`${configMaps}?fieldValidation=Strict`, `{"data":{${list(fullValues, (i) => `"k${i >> 1}":""`).join()}}}`),
  ),
  work("json: floats and large integers", 400, () =>
    post(pods, `{"spec":{"securityContext":{"supplementalGroups":[${"9007199254740993,".repeat(fullValues)}1.0]}}}`),
  ),
  work("json: a huge name", 422, () => post(configMaps, configMap("\u0001".repeat(fullBytes / 6), {}))),
  work("json: a huge quantity", 400, () =>
    post(pods, pod("p", { resources: { limits: { cpu: `${"9".repeat(fullBytes)}x` } } })),
  ),
  work("yaml: commas", 400, () => yaml(filled("x: [", ",", "]"))),
  work("yaml: open brackets", 400, () => yaml(filled("", "[", ""))),
  work("yaml: blank lines", 422, () => yaml(filled("a: 1", "\n", ""))),
  work("yaml: the longest list", 422, () => yaml(`x: [${"a,".repeat(fullValues)}]`)),
  work("yaml: the widest map", 422, () => yaml(list(fullValues, (i) => `k${i}: v`).join("\n"))),
  work("yaml: the densest on the main thread", 422, () => yaml(`x: [${"a,".repeat(8_000)}]`)),
  work("yaml: the most separators on the main thread", 422, () => yaml(`x: [${"a,".repeat(2_990)}]`)),
  work("yaml: aliases on the main thread", 400, () => yaml(`a: &a [${"{},".repeat(900)}]\nb: [${"*a,".repeat(900)}]`)),
  work("yaml: aliases", 400, () => yaml(`a: &a [${"{},".repeat(1_000)}]\nb: [${"*a,".repeat(1_000)}]`)),
  work("yaml: a long block scalar", 422, () => yaml(filled("x: |\n", " a\n", ""))),
  work("protobuf: empty containers", 422, () =>
    protobuf(pods, "Pod", { spec: { containers: list(90_000, () => ({})) } }),
  ),
  work("protobuf: the widest map", 201, () => protobuf(configMaps, "ConfigMap", configMap("pb", map(keysMax, "")))),
  work("protobuf: embedded JSON", 422, () =>
    protobuf(configMaps, "ConfigMap", { metadata: { managedFields: [{ fieldsV1: { a: list(1e6, () => ({})) } }] } }),
  ),
];

export const validationCases: readonly WorkCase[] = [
  work("review: empty requirements", 422, () => review(list(fullValues / 3, () => ({})))),
  work("review: valid requirements", 201, () =>
    review(list(fullValues / 3, (i) => ({ key: `k${i}`, operator: "Exists" }))),
  ),
  work("review: groups", 201, () =>
    post(reviews.replace("selfsubject", "subject"), {
      spec: { groups: list(fullValues, (i) => `g${i}`), resourceAttributes: { verb: "get", resource: "pods" } },
    }),
  ),
  work("create: empty containers", 422, () => post(pods, pod("p", {}, { containers: list(fullValues, () => ({})) }))),
  work("create: invalid containers", 422, () => post(pods, pod("p", {}, { containers: list(8_000, () => ({})) }))),
  work("create: valid containers", 201, () =>
    post(pods, pod("containers", {}, { containers: list(3_500, (i) => ({ name: `c${i}`, image: "i" })) })),
  ),
  work("create: repeated variables", 201, () =>
    post(pods, pod("env", { env: list(keysMax - 100, () => ({ name: "A" })) })),
  ),
  work("create: invalid labels", 422, () => post(configMaps, configMap("c", {}, { labels: map(keysMax, "-", "-") }))),
  work("create: the widest map", 201, () => wide("wide")),
  work("create: twice the widest map", 201, () => post(configMaps, configMap("c", map(fullValues, "")))),
  work("create: many managers", 201, () =>
    post(configMaps, configMap("m", { k0: "" }, { managedFields: managers(10_000, 1) })),
  ),
  work("create: nesting inside a managed field's name", 201, () => {
    const fieldsV1 = { [`v:${"[".repeat(50_000)}${"]".repeat(50_000)}`]: {} };
    return post(configMaps, configMap("step", {}, { managedFields: [{ ...managers(1, 0)[0], fieldsV1 }] }));
  }),
  work("create: many owners", 201, () => {
    const ownerReferences = list(10_000, (i) => ({ apiVersion: "v1", kind: "Pod", name: "p", uid: `u${i}` }));
    return post(configMaps, configMap("owners", {}, { ownerReferences }));
  }),
  work("update: a pod's tolerations", 200, () => {
    const tolerations = list(20_000, (i) => ({ key: `k${i}`, operator: "Exists" }));
    return [
      post(pods, pod("tolerant", {}, { tolerations })),
      patch(`${pods}/tolerant`, "json", [{ op: "add", path: "/spec/tolerations/-", value: { operator: "Exists" } }]),
    ];
  }),
  work("update: every key changes", 200, () => [
    wide("put"),
    put(`${configMaps}/put`, configMap("put", map(keysMax, "", "n"))),
  ]),
  work("update: a pod's immutable spec", 422, () => [
    post(pods, pod("fixed", { env: env("A") })),
    put(`${pods}/fixed`, pod("fixed", { env: env("B") })),
  ]),
  work("read: the widest map as YAML", 200, () => [
    wide("as-yaml"),
    { method: "GET", path: `${configMaps}/as-yaml`, headers: { accept: "application/yaml" } },
  ]),
  work("read: a long label selector", 200, () => ({
    method: "GET",
    path: `${configMaps}?labelSelector=${list(2_500, (i) => `k${i}`).join()}`,
  })),
  work("read: a long field selector", 200, () => ({
    method: "GET",
    path: `${configMaps}?fieldSelector=${list(700, (i) => `metadata.name=${i}`).join()}`,
  })),
];

export const patchCases: readonly WorkCase[] = [
  work("merge patch: every key", 200, () => [
    wide("mp"),
    patch(`${configMaps}/mp`, "merge", { data: map(keysMax, "x") }),
  ]),
  work("merge patch: one key of the widest map", 200, () => [
    wide("one"),
    patch(`${configMaps}/one`, "merge", { data: { k0: "x" } }),
  ]),
  work("json patch: insertions at the front", 200, () => [
    post(templates, template("jp", env("A", itemsMax / 2))),
    patch(
      `${templates}/jp`,
      "json",
      env("B", itemsMax / 2).map((value) => ({ op: "add", path: "/template/spec/containers/0/env/0", value })),
    ),
  ]),
  work("json patch: copies", 200, () => [
    post(configMaps, configMap("copies", {})),
    patch(`${configMaps}/copies`, "json", [
      { op: "add", path: "/x", value: list(1_000, () => ({})) },
      ...list(1_000, (i) => ({ op: "copy", from: "/x", path: `/x${i}` })),
    ]),
  ]),
  work("json patch: nesting", 422, () => [
    post(configMaps, configMap("nesting", {})),
    patch(`${configMaps}/nesting`, "json", [
      ...list(50, (i) => ({ op: "add", path: "/a".repeat(1 + 900 * i), value: nested(900, {}) })),
      { op: "copy", from: "/a", path: "/b" },
    ]),
  ]),
  work("json patch: a long pointer", 422, () => [
    post(configMaps, configMap("pointer", {})),
    patch(`${configMaps}/pointer`, "json", [{ op: "remove", path: filled("", "/", "") }]),
  ]),
  work("strategic patch: a reversed order", 200, () => {
    const container = { name: "c", env: env("A"), "$setElementOrder/env": env("A") };
    const reversed = { ...container, env: env("A").reverse(), "$setElementOrder/env": env("A").reverse() };
    return [
      post(templates, template("order", container.env)),
      patch(`${templates}/order`, "strategic-merge", { template: { spec: { containers: [reversed] } } }),
    ];
  }),
  work("strategic patch: one item merged many times", 413, () => [
    post(templates, template("again", env("A"))),
    patch(`${templates}/again`, "strategic-merge", {
      template: { spec: { containers: list(itemsMax, () => ({ name: "c", env: [{ name: "A0" }] })) } },
    }),
  ]),
  work("apply: the widest map", 201, () => apply(`${configMaps}/a1`, "a", configMap("a1", map(keysMax, "")))),
  work("apply: conflicts on every key", 409, () => [
    wide("a2"),
    apply(`${configMaps}/a2`, "a", configMap("a2", map(keysMax, "x"))),
  ]),
  work("apply: every item is replaced", 200, () =>
    ["A", "B"].map((prefix) => apply(`${templates}/a3`, "a", template("a3", env(prefix)))),
  ),
  work("apply: repeated items", 500, () =>
    apply(
      `${templates}/a4`,
      "a",
      template(
        "a4",
        list(keysMax, (i) => ({ name: `A${i >> 1}` })),
      ),
    ),
  ),
  work("apply: against many managers", 200, () => [
    post(configMaps, configMap("a5", { k0: "" }, { managedFields: managers(5_000, 1) })),
    apply(`${configMaps}/a5`, "a", configMap("a5", map(20_000, "", "n"))),
  ]),
];
