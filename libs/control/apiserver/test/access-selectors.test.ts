// Validation errors for the selectors of an access review.
import t from "tap";
import { fieldErrorText, type JsonObject } from "@triarch/apimachinery";
import { ignoredSelectors, selectorErrors } from "../src/handlers/reviews/access-selectors.ts";

const textsOf = (resourceAttributes: JsonObject): readonly string[] =>
  selectorErrors({ resourceAttributes }).map(fieldErrorText);
const at = "spec.resourceAttributes";

t.test("a selector is text or requirements", async (t) => {
  t.strictSame(textsOf({}), []);
  t.strictSame(textsOf({ fieldSelector: { rawSelector: "a=b" }, labelSelector: { rawSelector: "a in (" } }), []);
  t.strictSame(textsOf({ labelSelector: {} }), [
    `${at}.labelSelector.requirements: Required value: when ${at}.labelSelector is specified, requirements or rawSelector is required`,
  ]);
  t.strictSame(textsOf({ fieldSelector: { rawSelector: "a=b", requirements: [{ key: "a", operator: "Exists" }] } }), [
    `${at}.fieldSelector.rawSelector: Invalid value: "a=b": may not specified at the same time as requirements`,
  ]);
});

t.test("the number of values must suit the operator", async (t) => {
  const requirements = [
    { key: "", operator: "In" },
    { key: "a", operator: "Exists", values: ["b!"] },
    { key: "a", operator: "NewerThanThisServer" },
  ];
  const field = `${at}.fieldSelector.requirements`;
  t.strictSame(textsOf({ fieldSelector: { requirements } }), [
    `${field}[0].key: Required value: must be specified`,
    `${field}[0].values: Required value: must be specified when \`operator\` is 'In' or 'NotIn'`,
    `${field}[1].values: Forbidden: may not be specified when \`operator\` is 'Exists' or 'DoesNotExist'`,
  ]);
  const paths = selectorErrors({ resourceAttributes: { labelSelector: { requirements } } }).map((error) => error.field);
  const labels = `${at}.labelSelector.requirements`;
  t.strictSame(
    paths,
    [`[0].values`, `[0].key`, `[0].key`, `[1].values`, `[1].values[0]`].map((path) => labels + path),
    "keys and values must be those of labels",
  );
});

t.test("a selector that authorization cannot use is named", async (t) => {
  const ignored = (resourceAttributes: JsonObject): readonly string[] => ignoredSelectors({ resourceAttributes });
  t.strictSame(ignored({ fieldSelector: { rawSelector: "a=b" }, labelSelector: { rawSelector: "a" } }), []);
  const requirements = [
    { key: "a", operator: "In", values: ["b"] },
    { key: "a", operator: "Exists" },
  ];
  t.strictSame(ignored({ fieldSelector: { requirements }, labelSelector: { rawSelector: "a in (" } }), [
    `${at}.fieldSelector partially ignored due to parse error`,
    `${at}.labelSelector ignored due to parse error`,
  ]);
});
