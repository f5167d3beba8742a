// YAML as Go reads it, and as we write it.
import t from "tap";
import type { JsonValue } from "@triarch/apimachinery";
import { readYaml } from "../src/codec/yaml.ts";
import { yamlText } from "../src/codec/yaml-text.ts";

t.test("numbers and times are read by Go's rules", async (t) => {
  const cases: readonly (readonly [string, JsonValue])[] = [
    ["12:30", "12:30"],
    ["2026-01-02", "2026-01-02"],
    ["2026-01-02T03:04:05Z", "2026-01-02T03:04:05Z"],
    ["0777", 511],
    ["0o17", 15],
    ["0b11", 3],
    ["0X1F", 31],
    ["08", 8],
    ["1_000", 1000],
    [".5", 0.5],
    ["1e3", 1000],
    ["1e400", "1e400"],
    ["e3", "e3"],
    [".", "."],
    ["on", true],
    ["~", null],
    ["!!binary aGk=", "hi"],
  ];
  for (const [text, value] of cases) t.same(readYaml(`a: ${text}\n`).value, { a: value }, text);
  t.same(readYaml("a: 1\n---\nb: 2\n").value, { a: 1 }, "the first document counts");
});

t.test("written YAML reads back unchanged", async (t) => {
  const texts = [
    "a b",
    "",
    "yes",
    "012",
    "12:30",
    "0o7",
    "1_000",
    "a: b",
    "'a'",
    "a ",
    "a\tb",
    "😀",
    "a\nb\n",
    "\na",
    "a \nb",
    "~",
    "1e3",
  ];
  for (const text of texts)
    t.same(readYaml(yamlText({ a: text, [text]: [text] })).value, { a: text, [text]: [text] }, text);
});

t.test("fields are sorted, and lists are not indented", async (t) => {
  t.equal(yamlText({ b: [{ c: 1, a: [] }], a: null }), "a: null\nb:\n- a: []\n  c: 1\n");
});

t.test("layouts that Go accepts", async (t) => {
  const cases: readonly (readonly [string, JsonValue])[] = [
    ["a: |\n  x", "x"],
    ["a: |+\n  x", "x"],
    ["a: >\n  x\n  z", "x z"],
    ["a: |\n  x\n", "x\n"],
    ["a: |\n  x\n  ", "x\n"],
    ["a: |\n  x\n# end", "x\n"],
    ["a: |\r  x\r  z\r", "x\nz\n"],
    ["a:\n  b: [\n1,\n  {c:\n2}\n]\n  d: e\n  f: g", { b: [1, { c: 2 }], d: "e", f: "g" }],
    ["a:\n  - 'x\nz'\n  - \"x\n  z\"\n  - w", ["x z", "x z", "w"]],
    ["a: [&m {b: 1, c: 1}, {<<: *m, c: 2}, <<]", [{ b: 1, c: 1 }, { b: 1, c: 2 }, "<<"]],
  ];
  for (const [text, a] of cases) t.strictSame(readYaml(text).value, { a }, JSON.stringify(text));
  t.throws(() => readYaml("a: [1,\n---\n2]"), /at line 2/);
});

t.test("aliases are bounded by their expanded size", async (t) => {
  t.strictSame(readYaml(`[&a x${", *a".repeat(999)}]`).value, Array<string>(1000).fill("x"));
  t.throws(() => readYaml(`[&a ${"x".repeat(100_000)}${", *a".repeat(40)}]`), /excessive aliasing/);
  t.throws(() => readYaml("&a [*a]"), /contains itself/);
});
