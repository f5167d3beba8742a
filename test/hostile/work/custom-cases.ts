// The most expensive CRDs and custom resources that we know, and large ordinary objects that must stay accepted.
import type { JsonObject, JsonValue } from "@triarch/apimachinery";
import { stringify } from "yaml";
import {
  apply,
  configMap,
  configMaps,
  createThing,
  definition,
  definitions,
  fullValues,
  list,
  map,
  nested,
  patch,
  post,
  thing,
  things,
  work,
  type WorkCase,
} from "./requests.ts";

const text = { type: "string" };
const anything = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
const object = (properties: JsonValue, more: JsonObject = {}): JsonObject => ({ type: "object", properties, ...more });
const array = (items: JsonValue, more: JsonObject = {}): JsonObject => ({ type: "array", items, ...more });
const rules = (count: number, ruleOf: (index: number) => string): JsonObject => ({
  "x-kubernetes-validations": list(count, (index) => ({ rule: ruleOf(index) })),
});
const empties = list(fullValues, () => ({}));
const deepAndWide = (value: number): JsonValue => nested(900, map(fullValues / 2 - 2_000, value));

export const customCases: readonly WorkCase[] = [
  work("crd: many properties", 201, () => post(definitions, definition("d1", object(map(fullValues / 2 - 100, text))))),
  work("crd: invalid properties", 422, () => post(definitions, definition("d2", object(map(fullValues - 100, {}))))),
  work("crd: deep and wide", 201, () =>
    post(
      definitions,
      definition(
        "d3",
        nested(450, object(map(20_000, text)), (a) => object({ a })),
      ),
    ),
  ),
  work("crd: nested defaults", 201, () =>
    post(
      definitions,
      definition(
        "d4",
        nested(
          400,
          object(
            map(10_000, text),
            rules(1, () => "true"),
          ),
          (a) => object({ a }, { default: {} }),
        ),
      ),
    ),
  ),
  work("crd: many rules", 201, () =>
    post(definitions, definition("d5", { type: "integer", ...rules(7_000, (i) => `self != ${i}`) })),
  ),
  work("crd: long rules", 201, () =>
    post(
      definitions,
      definition("d6", { type: "integer", ...rules(14, (i) => `self in [${"1,".repeat(45_000)}${i}]`) }),
    ),
  ),
  work("crd: large patterns", 201, () =>
    post(
      definitions,
      definition(
        "d7",
        object(Object.fromEntries(list(12_000, (i) => [`k${i}`, { ...text, pattern: `(\\pL{30}){30}[^a-z]${i}` }]))),
      ),
    ),
  ),
  work("custom: the longest list", 201, () => createThing("c1", array(anything), empties)),
  work("custom: items times required fields", 422, () =>
    createThing("c2", array(object({}, { required: list(5_000, (i) => `k${i}`) })), empties),
  ),
  work("custom: items times properties", 413, () => createThing("c3", array(object(map(10_000, text))), empties)),
  work("custom: items times enum values", 201, () =>
    createThing(
      "c4",
      array({ ...text, enum: list(20_000, (i) => `v${i}`) }),
      list(fullValues, () => "v19999"),
    ),
  ),
  work("custom: items times branches", 413, () =>
    createThing(
      "c5",
      array({ type: "integer", anyOf: list(5_000, (i) => ({ minimum: i })) }),
      list(fullValues, () => 1),
    ),
  ),
  work("custom: items times defaults", 413, () =>
    createThing("c6", array(object(map(1_000, { type: "integer", default: 1 }))), empties),
  ),
  work("custom: a set of repeated items", 422, () =>
    createThing(
      "c7",
      array({ type: "integer" }, { "x-kubernetes-list-type": "set" }),
      list(fullValues / 2, (i) => i >> 1),
    ),
  ),
  work("custom: a costly pattern", 413, () =>
    createThing("c8", { ...text, pattern: "(a{1,30}){1,30}b" }, "a".repeat(1e6)),
  ),
  work("custom: the whole CEL budget", 422, () =>
    createThing(
      "c9",
      array({ type: "integer" }, { maxItems: 400, ...rules(14, (i) => `self.all(a, self.all(b, a + b >= -${i}))`) }),
      list(350, (i) => i),
    ),
  ),
  work("custom: deep and wide", 201, () => createThing("c10", anything, deepAndWide(1))),
  work("custom: deep and wide, patched", 200, () => [
    ...createThing("c11", anything, deepAndWide(1)),
    patch(`${things("c11")}/t`, "merge", { spec: deepAndWide(2) }),
  ]),
  work("custom: deep and wide, in conflict", 409, () => [
    ...createThing("c12", anything, deepAndWide(1)),
    apply(`${things("c12")}/t`, "a", thing("c12", deepAndWide(2))),
  ]),
  work("custom: deep and wide, indented", 200, () => [
    ...createThing("c13", anything, deepAndWide(1)),
    { method: "GET", path: `${things("c13")}/t?pretty=true` },
  ]),
];

/** Shaped like the CRDs of Prometheus Operator: 4,000 described fields, and 1.1 MB as YAML. */
function operatorDefinition(): JsonObject {
  const field = { ...text, description: "The name of the referent, which must be in the same namespace. ".repeat(2) };
  return definition("operator", object(map(40, array(object(map(10, object(map(10, field))))))));
}

export const ordinaryCases: readonly WorkCase[] = [
  work("ordinary: a ConfigMap of 1 MiB", 201, () => post(configMaps, configMap("mib", { a: "x\n".repeat(500_000) }))),
  work("ordinary: a ConfigMap of 1 MiB in YAML", 201, () =>
    post(configMaps, stringify(configMap("mib-yaml", { a: `${"x".repeat(49)}\n`.repeat(20_000) })), "yaml"),
  ),
  work("ordinary: a Secret of 1 MiB", 201, () =>
    post("/api/v1/namespaces/default/secrets", {
      metadata: { name: "mib" },
      data: { a: Buffer.alloc(1 << 20).toString("base64") },
    }),
  ),
  work("ordinary: an operator's CRD applied as YAML", 201, () =>
    apply(
      `${definitions}/things.operator.test`,
      "a",
      stringify(operatorDefinition(), { aliasDuplicateObjects: false }),
    ),
  ),
  work("ordinary: an EndpointSlice of 1,000", 201, () =>
    post("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", {
      metadata: { name: "thousand" },
      addressType: "IPv4",
      endpoints: list(1_000, (i) => ({
        addresses: [`10.1.${i >> 8}.${i & 255}`],
        conditions: { ready: true, serving: true, terminating: false },
        nodeName: `node-${i}`,
        targetRef: { kind: "Pod", namespace: "default", name: `pod-${i}`, uid: `uid-${i}` },
      })),
    }),
  ),
];
