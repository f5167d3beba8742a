import * as fc from "fast-check";
import t from "tap";
import { utf8, utf8Text } from "@triarch/base";
import { briefsWithout } from "../src/json-brief.ts";
import { stringEnd } from "../src/json-members.ts";

const options = { seed: 1, numRuns: 300 };
const long = "x".repeat(100);

t.test("a long string ends at its first quote that is not escaped", async (t) => {
  const piece = fc.constantFrom('"', "\\", "\\".repeat(131), long, "é", "x".repeat(27));
  const property = fc.property(fc.array(piece, { maxLength: 30 }), (pieces) => {
    const string = JSON.stringify(pieces.join(""));
    return stringEnd(utf8(`[${string},"next"]`), 1) === 1 + utf8(string).length;
  });
  t.doesNotThrow(() => fc.assert(property, options));
  t.throws(() => stringEnd(utf8(`"${long}${long}\\"`), 0), /has no end/);
});

t.test("only the unread values are cut, however the JSON is indented", async (t) => {
  const briefOf = briefsWithout({ metadata: { big: true }, spec: { items: { "*": { "*": true, name: false } } } });
  const property = fc.property(fc.jsonValue(), fc.constantFrom(0, 2), (value, indent) => {
    const objectWith = (cut: unknown) => ({
      kind: value,
      metadata: { big: cut, kept: value },
      spec: { other: value, items: [{ name: [long, value], env: cut }, {}, null] },
      status: [long, value],
    });
    const whole = objectWith([long, value]);
    const { json, metadata } = briefOf(utf8(JSON.stringify(whole, undefined, indent)));
    const compact = (bytes?: Uint8Array) => JSON.stringify(JSON.parse(utf8Text(bytes!)));
    return compact(json) === JSON.stringify(objectWith("")) && compact(metadata) === JSON.stringify(whole.metadata);
  });
  t.doesNotThrow(() => fc.assert(property, options));
});

t.test("JSON that is cut off is an error", async (t) => {
  const briefOf = briefsWithout({ data: { "*": true }, list: { "*": true } });
  const text = `{"metadata":{"name":"a"},"data":{"a":"${long}"},"list":[1,{}]`;
  for (let length = 0; length <= text.length; length++) t.throws(() => briefOf(utf8(text.slice(0, length))));
});
