// Stored metadata must equal the output of JSON.stringify, even if objects share their managed fields.
import * as fc from "fast-check";
import t from "tap";
import type { JsonObject, JsonValue } from "@triarch/apimachinery";
import { metadataText } from "../src/metadata-text.ts";

const tree = fc.dictionary(fc.string(), fc.dictionary(fc.string(), fc.constant({})));
const entry = fc.record(
  {
    manager: fc.string(),
    fieldsV1: fc.oneof(tree, tree.map(Object.freeze), fc.constant(null)),
    subresource: fc.string(),
  },
  { requiredKeys: [] },
);
const managedFields = fc.oneof(fc.array(fc.oneof(entry, fc.jsonValue())), fc.jsonValue());
const metadata = fc.record(
  { name: fc.string(), resourceVersion: fc.string(), managedFields, uid: fc.string() },
  { requiredKeys: [] },
) as fc.Arbitrary<JsonObject>;

t.test("the text equals that of JSON.stringify, without the resourceVersion", async (t) => {
  await fc.assert(
    fc.property(metadata, (given) => {
      const { resourceVersion: _, ...stored } = given;
      const wanted = JSON.parse(JSON.stringify(stored)) as JsonValue;
      // The second pass uses the cached field sets.
      for (let i = 0; i < 2; i++) t.strictSame(JSON.parse(metadataText(given)), wanted);
    }),
    { numRuns: 300 },
  );
});

t.test("managed fields come last, as Go writes them", (t) => {
  const fieldsV1 = Object.freeze({ "f:data": Object.freeze({ ".": Object.freeze({}) }) });
  const given = { managedFields: [{ manager: "m", fieldsV1 }], name: "a" };
  t.equal(metadataText(given), '{"name":"a","managedFields":[{"manager":"m","fieldsV1":{"f:data":{".":{}}}}]}');
  t.equal(metadataText({ managedFields: [], resourceVersion: "7" }), '{"managedFields":[]}');
  t.equal(metadataText({}), "{}");
  t.end();
});
