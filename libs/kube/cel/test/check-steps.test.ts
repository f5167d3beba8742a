// Short expressions whose checking would take exponential or quadratic time. A budget counts the checker's steps.
import t from "tap";
import { compileCel, CompileBudgetError, deviceScope, withCompileBudget } from "../src/index.ts";

const outcome = (expression: string): string => {
  const program = compileCel(expression, deviceScope);
  return typeof program === "string" ? program : program.checked.type.kind;
};
const nested = (count: number, inner: string, wrap: (inner: string) => string): string =>
  count === 0 ? inner : nested(count - 1, wrap(inner), wrap);
const doubling = (count: number): string => `size([1]${".map(x,{x:x})".repeat(count)})==1`;

t.test("work that doubles with each step is rejected", async (t) => {
  const expressions = {
    "a type": doubling(30),
    "a type that only the last pass sees": `cel.bind(x,1,${nested(40, "true", (inner) => `cel.bind(x,{x:x},${inner})`)})`,
    "a type in an error": `cel.bind(x,1,${nested(40, "x.nope()+[x,1]", (inner) => `cel.bind(x,{x:x},${inner})`)})`,
    "the receiver of optMap": `optional.of(1)${".optMap(x,x)".repeat(40)}.hasValue()`,
  };
  for (const [name, expression] of Object.entries(expressions)) t.match(outcome(expression), /too complex/, name);
  t.equal(outcome(doubling(6)), "bool");
});

t.test("nesting that adds up does not exhaust the stack", async (t) => {
  const wrapped = `.map(x,${"[".repeat(200)}x${"]".repeat(200)})`;
  t.match(outcome(`[1]${wrapped.repeat(100)}`), /too complex/);
  t.match(outcome(nested(200, "device", (inner) => `(${inner}${".a".repeat(200)})`)), /too complex/);
  t.equal(outcome(nested(240, "true", (inner) => `[1].all(x,${inner})`)), "bool");
});

t.test("long expressions take steps in proportion to their length", async (t) => {
  for (const item of ["{}", "[]+[]", "dyn(1)<dyn(1)", "[1].map(x,x)", "device.attributes['a'].b"]) {
    const expression = `size([${`${item},`.repeat(10_000 / (item.length + 1))}])==1`;
    t.equal(
      withCompileBudget(2 * expression.length, () => outcome(expression)),
      "bool",
      item,
    );
  }
});

t.test("the budget of an object is charged for the steps of rejected expressions", async (t) => {
  const compile = (count: number) => (): void => {
    for (let i = 0; i < count; i++) outcome(doubling(12));
  };
  t.doesNotThrow(() => withCompileBudget(5_000, compile(2)));
  t.throws(() => withCompileBudget(5_000, compile(10)), CompileBudgetError);
});
