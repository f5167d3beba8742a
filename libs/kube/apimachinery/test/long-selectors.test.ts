import t from "tap";
import { seededRng } from "@triarch/base";
import { type LabelRequirement, type Labels, parseFieldSelector, parseLabelSelector } from "../src/index.ts";

function holds({ key, operator, values }: LabelRequirement, labels: Labels): boolean {
  const value = labels[key];
  if (value === undefined) return ["!", "!=", "notin"].includes(operator);
  if (operator === "!") return false;
  if (operator === "gt") return Number(value) > Number(values[0]);
  if (operator === "lt") return Number(value) < Number(values[0]);
  return operator === "exists" || values.includes(value) === ["=", "==", "in"].includes(operator);
}

/** Counts every look at the object's keys and values. */
function watched(values: Labels): { readonly values: Labels; readonly looks: () => number } {
  let looks = 0;
  const proxy = new Proxy(values, {
    get: (target, key) => (looks++, Reflect.get(target, key) as unknown),
    getOwnPropertyDescriptor: (target, key) => (looks++, Reflect.getOwnPropertyDescriptor(target, key)),
  });
  return { values: proxy, looks: () => looks };
}

const terms = (count: number, term: (index: number) => string): string =>
  Array.from({ length: count }, (_, i) => term(i)).join();

t.test("a selector matches when each of its requirements holds", async (t) => {
  const rng = seededRng(1);
  const pick = (choices: readonly string[]): string => choices[rng.int(choices.length)] ?? "";
  const forms = ["K", "K=V", "K==V", "K in (V,2)", "K>1", "K<3", "K>0", "K<2", "!K", "K!=V", "K notin (V,9)"];
  const outcomes = new Set<boolean>();
  for (let round = 0; round < 2_000; round++) {
    const [keys, values] = [() => `k${rng.int(round % 2 === 0 ? 2 : 30)}`, () => pick(["1", "2", "3", "x"])];
    const term = (i: number): string =>
      pick(i < 3 ? forms : forms.slice(-3))
        .replace("K", keys)
        .replace("V", values);
    const text = terms(1 + rng.int(round % 2 === 0 ? 3 : 20), term);
    const labels = Object.fromEntries(Array.from({ length: rng.int(30) }, () => [keys(), values()]));
    const selector = parseLabelSelector(text);
    const expected = selector.requirements.every((requirement) => holds(requirement, labels));
    outcomes.add(expected);
    if ([1, 2].some(() => selector.matches(labels) !== expected)) t.fail(`${text} on ${JSON.stringify(labels)}`);
  }
  t.equal(outcomes.size, 2);
});

t.test("the cost of a match does not grow with the terms", async (t) => {
  for (const term of [(i: number) => `!z${i}`, (i: number) => `app!=z${i}`, () => "app"]) {
    const { values, looks } = watched({ app: "web" });
    t.ok(parseLabelSelector(terms(7_000, term)).matches(values));
    t.ok(looks() <= 3, term(0));
  }
  const { values, looks } = watched({ "metadata.name": "a" });
  t.ok(parseFieldSelector(terms(3_000, (i) => `metadata.name!=z${i}`)).matches(values));
  t.equal(looks(), 1);
  t.notOk(parseFieldSelector("metadata.name=a,metadata.name=b").matches(values));
  t.notOk(parseFieldSelector("metadata.name=a,metadata.name!=a").matches(values));
});
