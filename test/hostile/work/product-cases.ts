// Small inputs whose work is a product of two sizes, or doubles with each step.
import {
  configMap,
  configMaps,
  createThing,
  definition,
  definitions,
  list,
  map,
  post,
  work,
  type WorkCase,
  type WorkRequest,
} from "./requests.ts";

function claim(expressions: readonly string[]): WorkRequest {
  const exactly = { deviceClassName: "g", selectors: expressions.map((expression) => ({ cel: { expression } })) };
  const spec = { devices: { requests: [{ name: "r", exactly }] } };
  return post("/apis/resource.k8s.io/v1/namespaces/default/resourceclaims?dryRun=All", {
    metadata: { name: "c" },
    spec,
  });
}

function selected(set: string, count: number, labels: number): readonly WorkRequest[] {
  const objects = list(count, (i) =>
    post(configMaps, configMap(`${set}-${i}`, {}, { labels: { set, ...map(labels, "v") } })),
  );
  const terms = Object.keys(map(5_000, "")).map((key) => `${key}!=x`);
  const request: WorkRequest = { method: "GET", path: `${configMaps}?labelSelector=set=${set},${terms.join()}` };
  return [...objects, request, request];
}

const ruled = (rules: readonly string[]) => ({
  type: "object",
  properties: { l: { type: "array", maxItems: 400, items: { type: "integer" } } },
  "x-kubernetes-validations": rules.map((rule) => ({ rule })),
});
const sums = (count: number, terms: number): readonly string[] =>
  list(count, (i) => list(terms, (j) => `size(self.l) + ${i} > -${j}`).join(" && "));

export const productCases: readonly WorkCase[] = [
  work("product: a type that doubles", 422, () => claim([`size([1]${".map(x,{x:x})".repeat(30)})==1`])),
  work("product: many type variables", 201, () => claim(list(9, () => `size([${"{},".repeat(3_300)}])==1`))),
  work("product: many rejected selectors", 422, () => claim(list(32, () => `dyn(1)${".optMap(x,x)".repeat(200)}`))),
  work("product: a long selector, many objects", 200, () => selected("many", 1_000, 1)),
  work("product: a long selector, many labels", 200, () => selected("labels", 60, 4_000)),
  work("product: the first object for many rules", 201, () => createThing("p1", ruled(sums(3_000, 5)), { l: [1] })),
  work("product: the first object for a long rule", 201, () => createThing("p2", ruled(sums(1, 3_000)), { l: [1] })),
  work("product: the first object for a wide schema", 201, () =>
    createThing("p3", { ...ruled(["has(self.k0)"]), properties: map(30_000, { type: "string" }) }, { k0: "" }),
  ),
  work("product: a rule near its cost limit", 201, () =>
    createThing("p4", ruled(["self.l.all(a, self.l.all(b, a + b >= 0))"]), { l: list(350, (i) => i) }),
  ),
  work("product: patterns with large classes", 201, () => {
    const properties = Object.fromEntries(
      list(100, (i) => [`p${i}`, { type: "string", pattern: `${i}(?i)[${"\\pLb".repeat(2_000)}]` }]),
    );
    return post(definitions, definition("p5", { type: "object", properties }));
  }),
];
