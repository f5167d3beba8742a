// No stage of a custom resource's rules is long: they are compiled one by one, and a long one must run elsewhere.
import t from "tap";
import { type JsonObject, withRaisedWorkLimits } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { compilePolicyInStages } from "../src/policies/validating-policy.ts";
import { finish } from "../src/stages.ts";
import { evaluateRules } from "../src/validation/custom-rules.ts";
import { type RuleTree, ruleTreeOf } from "../src/validation/rule-tree.ts";

function treeOf(rules: readonly string[]): RuleTree {
  const properties = { l: { type: "array", items: { type: "integer" } } };
  const schema = { type: "object", properties, "x-kubernetes-validations": rules.map((rule) => ({ rule })) };
  return assertDefined(ruleTreeOf(schema, true), "the schema has rules");
}

t.test("the first object compiles a few rules in each stage", async (t) => {
  const tree = treeOf(Array.from({ length: 200 }, (_, i) => `size(self.l) != ${i}`));
  const compiled = (): number => tree.rules.filter((rule) => rule.compiled !== undefined).length;
  const stages = evaluateRules(tree, { l: [1] }, undefined);
  let [before, most, stage] = [compiled(), 0, stages.next()];
  for (; stage.done !== true; stage = stages.next()) [before, most] = [compiled(), Math.max(most, compiled() - before)];
  t.ok(most > 0 && most <= 20, `${most} rules in a stage`);
  t.equal(compiled(), 200);
  t.match(stage.value.errors, [{ detail: "failed rule: size(self.l) != 1" }]);
});

t.test("a rule that takes long to compile or to run gets 413, and passes where the limits are raised", async (t) => {
  const object: JsonObject = { l: Array.from({ length: 300 }, (_, i) => i) };
  for (const rule of [`size([${"1,".repeat(10_000)}]) > 0`, "self.l.all(a, self.l.all(b, a + b >= 0))"]) {
    const errors = () => finish(evaluateRules(treeOf([rule]), object, undefined)).errors;
    t.throws(errors, { name: "StatusError", message: /too large|too long|tokens/i });
    t.same(withRaisedWorkLimits(errors), []);
  }
});

t.test("a policy's compilation can pause before each expression", async (t) => {
  const each = [
    { name: "a", expression: "true" },
    { name: "b", expression: "true" },
  ];
  const stages = compilePolicyInStages({ spec: { variables: each, matchConditions: each, validations: each } });
  t.equal([...stages].length, 6);
});
