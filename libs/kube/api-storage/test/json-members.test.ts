// Finding an object's members in its bytes must agree with JSON.parse.
import * as fc from "fast-check";
import t from "tap";
import { memberOf, outlineOf } from "../src/json-members.ts";

const bytesOf = (text: string): Uint8Array => Buffer.from(text);
const find = (text: string, name = '"labels"', start = 0): string | undefined => {
  const found = memberOf(bytesOf(text), start, bytesOf(name));
  return found === undefined ? undefined : Buffer.from(found).toString();
};

t.test("it finds what JSON.parse finds", async (t) => {
  const key = fc.oneof(fc.constantFrom("labels", "f:labels", "label", "labels2", 'la"bels', "\\labels"), fc.string());
  const object = fc.dictionary(key, fc.jsonValue());
  await fc.assert(
    fc.property(object, fc.constantFrom(0, 1), (members, indent) => {
      const found = find(JSON.stringify(members, undefined, indent));
      const wanted = Object.hasOwn(members, "labels") ? members["labels"] : undefined;
      t.equal(found === undefined ? undefined : JSON.stringify(JSON.parse(found)), JSON.stringify(wanted));
    }),
    { numRuns: 500 },
  );
});

t.test("examples", (t) => {
  t.equal(find('{"name":"a","labels":{"x":"}\\""},"z":1}'), '{"x":"}\\""}');
  t.equal(find('{"annotations":{"labels":{"no":"1"}},"labels":{}}'), "{}", "not one of another object inside");
  t.equal(find('{"annotations":{"a":"\\"labels\\":{"}}'), undefined, "nor what looks like one in a text");
  t.equal(find("{}"), undefined);
  t.equal(find('{"kind":"Pod","metadata":{"labels":null}}', '"labels"', 25), "null", "from where the object starts");
  t.equal(find('{ "labels" :\n\t[1, {"a": [2]}] , "b" : 3 }'), '[1, {"a": [2]}]');
  t.equal(find('{"a":-1.5e3,"labels":true}'), "true");
  t.end();
});

t.test("invalid JSON is reported", (t) => {
  for (const text of ['{"labels', '{"a":"x', '{"a":{"b":1', '{"a" "b"}', "[1]", '{"a":,}', "{1:2}", ""]) {
    t.throws(() => find(text), Error, text);
  }
  t.end();
});

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

/** Computes the outline from the fully parsed object. */
function outlined(value: Readonly<Record<string, unknown>>, depth = 0): object {
  const kept = Object.entries(value).filter(
    ([, member]) => !Array.isArray(member) && (depth === 0 || !isObject(member)),
  );
  return Object.fromEntries(kept.map(([key, member]) => [key, isObject(member) ? outlined(member, 1) : member]));
}

t.test("an outline contains only the scalars of the object and of its nested objects", async (t) => {
  const inner = fc.dictionary(fc.string(), fc.oneof(fc.jsonValue(), fc.string()));
  await fc.assert(
    fc.property(
      fc.dictionary(fc.string(), fc.oneof(fc.jsonValue(), inner)),
      fc.constantFrom(0, 1),
      (object, indent) => {
        const text = JSON.stringify(object, undefined, indent);
        const whole = JSON.parse(text) as Readonly<Record<string, unknown>>;
        t.strictSame(JSON.parse(Buffer.from(outlineOf(bytesOf(text))).toString()), outlined(whole), text);
      },
    ),
    { numRuns: 500 },
  );
  for (const text of ["", "[1]", '{"a":', '{"a":{"b":1}', '{"a":1 "b":2}', '{"a":[}']) {
    t.throws(() => outlineOf(bytesOf(text)), Error, text);
  }
});
