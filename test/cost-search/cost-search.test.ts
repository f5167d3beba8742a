// The search with counted costs in place of CPU time, so that its course is the same on every machine.
import t from "tap";
import { parseLabelSelector, SelectorError } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { compileCel, deviceScope, typeText } from "@triarch/cel";
import { describe, generate, render, type Tree } from "./grammar.ts";
import { holdMsMax, type Measure, Search } from "./search.ts";
import type { SearchTarget } from "./target.ts";
import { allTargets } from "./targets/all.ts";
import { claimSelectors } from "./targets/cel.ts";
import { selectors } from "./targets/selectors.ts";

const counting =
  (costOf: (text: string) => number): Measure =>
  async (text) => {
    const cost = costOf(text);
    return { holdMs: cost, cpuMs: cost, statusCode: 200 };
  };

async function firstFault(target: SearchTarget, measure: Measure, seed: number): Promise<string | undefined> {
  const search = new Search(target, measure, seed);
  while (search.faults.size === 0 && search.inputs < 2_000) await search.step();
  return [...search.faults.values()][0]?.text;
}

t.test("a tree repeats and nests its parts", async (t) => {
  const node = (production: string, count: number, ...children: Tree[]): Tree => ({
    sort: "s",
    production,
    count,
    children,
  });
  const tree = node("f(«s»)", 2, node("[⟦a§¦,⟧]", 3));
  t.equal(render(tree, 100), "f(f([a0,a1,a2]))");
  t.equal(render(tree, 10), undefined);
  t.equal(describe(tree), "⟦2× nested f([⟦3× a§⟧])⟧");
});

t.test("the JSON of every target is well-formed", async (t) => {
  const rng = seededRng(1);
  for (const target of allTargets) {
    const texts = Array.from({ length: 40 }, () => render(generate(target.grammar, "input", rng), 5_000) ?? []).flat();
    const bodies = texts
      .flatMap((text) => target.requests(text, "a"))
      .flatMap(({ body }) => (typeof body === "string" ? [body] : []));
    t.ok(texts.length > 5, target.name);
    t.doesNotThrow(() => bodies.map((body): unknown => JSON.parse(body)), target.name);
  }
});

t.test("it finds a type that doubles, and the same one with the same seed", async (t) => {
  // A checker that copies types pays for the size of each.
  const measure = counting((text) => {
    const program = compileCel(text.replace(/^size|== 1$/g, ""), deviceScope);
    return typeof program === "string" ? 0 : (holdMsMax * typeText(program.checked.type).length) / (10 * text.length);
  });
  const target = { ...claimSelectors, lengthMax: 400 };
  const found = await firstFault(target, measure, 1);
  t.match(found, /\{x: x\}/);
  t.equal(await firstFault(target, measure, 1), found);
});

t.test("it finds a selector whose every term is tested on every object", async (t) => {
  const measure = counting((text) => {
    try {
      const selector = parseLabelSelector((text.split("labelSelector=")[1] ?? "").replaceAll("+", " "));
      return selector.matches({ app: "web" }) ? selector.requirements.length / 10 : 0;
    } catch (error) {
      if (error instanceof SelectorError) return 0;
      throw error;
    }
  });
  const found = await firstFault({ ...selectors, lengthMax: 10_000 }, measure, 1);
  t.ok((found ?? "").split(",").length > 1_000);
});
