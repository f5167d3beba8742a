import t from "tap";
import { parseExactJson } from "@triarch/apimachinery";
import { utf8 } from "@triarch/base";
import { parseInStages } from "../src/index.ts";

function parsed(text: string, sliceBytes: number): { readonly value: unknown; readonly pauses: number } {
  const stages = parseInStages(utf8(text), sliceBytes);
  for (let pauses = 0; ; pauses++) {
    const stage = stages.next();
    if (stage.done === true) return { value: stage.value, pauses };
  }
}

t.test("every slice size gives the result of one parse", async (t) => {
  for (const text of [
    '{"a":[1,2,[3,{"b":"]}\\"é"}],null,true],"c":{},"d":[],"e":9007199254740993,"f":[9007199254740993]}',
    ' { "a" : [ 1 , { } , [ ] ] , "a" : { "b" : -1.5e3 } } ',
    '{"__proto__":{"x":[1,2,3]},"b":{"__proto__":1}}',
    `${"[".repeat(50)}1,2${"]".repeat(50)}`,
    '"text"',
  ]) {
    const values = Array.from(text, (_, at) => parsed(text, at + 1).value);
    t.strictSame(values, Array(values.length).fill(parseExactJson(text)), text);
  }
});

t.test("a malformed document is rejected at every slice size", async (t) => {
  for (const text of ["[1,2,]", "[1 2]", '{"a":[1,2}}', '{"a":1,}', '{"a":[1,2]', "[1,2]]", '{"a"}', "[[1],nul]"])
    for (const sliceBytes of [1, 3, 5]) t.throws(() => parsed(text, sliceBytes), Error, text);
});

t.test("it pauses once for each slice, at any depth", async (t) => {
  const text = JSON.stringify({ spec: { items: Array.from({ length: 10_000 }, () => ({})) } });
  t.ok(parsed(text, 1_000).pauses >= 29);
  t.equal(parsed(text, text.length).pauses, 0);
});
