// Validation and field ownership of custom resources.
import t from "tap";
import { findResource } from "@triarch/api";
import type { JsonObject } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { createdFields } from "../src/apply/created-fields.ts";
import { sharedCreatedFields } from "../src/apply/known-shapes.ts";
import { scopeOf } from "../src/apply/managed-scope.ts";
import { ruleTreeOf } from "../src/validation/rule-tree.ts";
import { listTypeErrors } from "../src/custom/list-types.ts";
import { Correlation } from "../src/validation/correlation.ts";
import type { SchemaNode } from "../src/validation/crd-tree.ts";

t.test("a set rejects duplicates in any order", async (t) => {
  const items = { type: "object", "x-kubernetes-map-type": "atomic" };
  const set = { type: "array", items, "x-kubernetes-list-type": "set" };
  const schema = { type: "object", properties: { deep: { type: "object", additionalProperties: set } } };
  const fields = (...values: object[]) =>
    listTypeErrors(schema, { deep: { s: values as never[] } }).map((error) => error.field);
  t.same(fields({ a: 1, b: 2 }, { a: 2, b: 1 }), []);
  t.same(fields({ a: 1, b: 2 }, { b: 2, a: 1 }), ["deep[s][1]"]);
});

t.test("tracking the fields of a large object does not evict the cached fields of others", async (t) => {
  const resource = assertDefined(findResource("", "v1", "configmaps"), "they are served");
  const scope = scopeOf({ resource, subresource: "" });
  const small = (name: string): JsonObject => ({ metadata: { name }, data: { a: "b" } });
  const first = sharedCreatedFields(scope, small("first"));
  const data = Object.fromEntries(Array.from({ length: 60_000 }, (_, i) => [`k${i}`, "x"]));
  const large: JsonObject = { metadata: { name: "large" }, data };
  t.same(sharedCreatedFields(scope, large), createdFields(scope.type, scope.zero, large, scope.exceptOnCreate));
  t.equal(sharedCreatedFields(scope, small("second")), first);
});

t.test("rules at each level of a deep schema visit nested values once", async (t) => {
  let reads = 0;
  const leaf = {
    get type(): string {
      reads += 1;
      return "string";
    },
  };
  let schema: SchemaNode = leaf;
  for (let level = 0; level < 300; level++) {
    schema = { type: "object", properties: { a: schema }, "x-kubernetes-validations": [{ rule: "has(self.a)" }] };
  }
  t.ok(ruleTreeOf(schema, true));
  t.ok(reads < 10, `${reads} looks at the innermost value`);
});

t.test("each level of a document is compared with the old one only once", async (t) => {
  let reads = 0;
  const made = (n: number): JsonObject => {
    let document: JsonObject = {
      get n(): number {
        reads += 1;
        return n;
      },
    };
    for (let level = 0; level < 300; level++) document = { first: 1, a: document };
    return document;
  };
  let [value, old]: [JsonObject, JsonObject] = [made(1), made(2)];
  while ("a" in value) {
    t.equal(new Correlation(undefined, value, old).isUnchanged, false);
    [value, old] = [value["a"] as JsonObject, old["a"] as JsonObject];
  }
  t.ok(reads < 10, `${reads} looks at the innermost value`);
  const same = new Correlation(undefined, { a: [1, { b: null }], c: undefined }, { a: [1, { b: null }] });
  t.ok(same.isUnchanged);
  t.notOk(new Correlation(undefined, { a: [1] }, { a: [1], b: 0 }).isUnchanged);
});
