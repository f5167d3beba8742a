// Work that CEL's cost leaves out. Each expression costs little in CEL's units, and must end at the limit all the same.
import t from "tap";
import { compileCel, type CelProgram, dyn, evaluateCel, fromJson, isError } from "../src/index.ts";

const object = fromJson({
  text: "a".repeat(100_000),
  digits: "1".repeat(100_000),
  map: Object.fromEntries(Array.from({ length: 5_000 }, (_, i) => [`k${i}`, i])),
});

function compiled(expression: string): CelProgram {
  const program = compileCel(expression, { variables: new Map([["object", dyn]]), withBind: true });
  if (typeof program === "string") throw new Error(program);
  return program;
}

const run = (expression: string, stepsMax?: number) =>
  evaluateCel(compiled(expression), () => object, 50_000, stepsMax);
const repeated = (body: string): string => `lists.range(1000).all(i, ${body})`;

t.test("the limit ends work that is free or cheap in CEL's units", async (t) => {
  const doubled = `[1]${".map(x, dyn([x, x]))".repeat(40)}`;
  const expressions = {
    "list literals": repeated(`size([${"1,".repeat(2_000)}]) > 0`),
    "map literals": repeated(`size({${Array.from({ length: 500 }, (_, i) => `${i}:1`).join()}}) > 0`),
    conjunctions: repeated(`${"true && ".repeat(2_000)}true`),
    "the size of a string": repeated("size(object.text) > 0"),
    "a long number": repeated("double(object.digits) > 0.0"),
    "a long key": repeated("size({object.text: 1}) > 0"),
    "time zones": `lists.range(4000).all(i, timestamp(0).getHours('Europe/Berlin') > 0)`,
    "a search": "object.text.lastIndexOf(object.text.substring(50000) + 'b') < 0",
    "a formatted value that shares its parts": `'%s'.format([${doubled}]) != ''`,
    "a sum of lists": "size(dyn(lists.range(1500).map(i, [1, 2, 3, 4])).sum()) > 0",
    "a class of many tests": `!object.text.substring(99900).findAll('(?i)[${"b".repeat(3_000)}]').exists(x, true)`,
  };
  for (const [name, expression] of Object.entries(expressions)) {
    const { value, cost } = run(expression);
    t.ok(isError(value) && cost > 50_000, name);
  }
});

t.test("the keys of a document are listed once", async (t) => {
  t.equal(run(repeated("size(object.map) == 5000 && object.map.exists(key, true)")).value, true);
});

t.test("a caller can end an evaluation early, and sees that from its steps", async (t) => {
  const whole = run(repeated("i >= 0"));
  t.equal(whole.value, true);
  t.equal(run(repeated("i >= 0"), whole.steps).value, true);
  t.ok(run(repeated("i >= 0"), 1_000).steps > 1_000);
});

t.test("the numbers of a version fit in 64 bits", async (t) => {
  t.equal(run("isSemver('18446744073709551615.0.0') && !isSemver('18446744073709551616.0.0')").value, true);
});
