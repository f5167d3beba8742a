import t from "tap";
import { type LabelSelector, labelSelectorMatcher, matchesOnce, selectorCache } from "../src/index.ts";

const selectors: readonly (LabelSelector | undefined)[] = [
  undefined,
  {},
  { matchLabels: { a: "1" } },
  ...["In", "NotIn"].map((operator) => ({ matchExpressions: [{ key: "a", operator, values: ["1"] }] })),
  ...["Exists", "DoesNotExist"].map((operator) => ({ matchExpressions: [{ key: "a", operator }] })),
];

t.test("a single match agrees with the compiled selector", async (t) => {
  for (const labels of [{}, { a: "1" }, { a: "2" }]) {
    t.same(
      selectors.map((selector) => matchesOnce(selector, labels)),
      selectors.map((selector) => labelSelectorMatcher(selector).matches(labels)),
    );
  }
});

t.test("an object's selector is compiled once", async (t) => {
  const matcherOf = selectorCache((object: { readonly app: string }) => ({ matchLabels: { app: object.app } }));
  const object = { app: "a" };
  t.equal(matcherOf(object), matcherOf(object));
  t.ok(matcherOf({ app: "b" }).matches({ app: "b" }));
});
