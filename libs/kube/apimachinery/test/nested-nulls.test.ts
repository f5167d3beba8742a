import t from "tap";
import { type JsonObject, typed } from "@triarch/apimachinery";

t.test("a deeply nested null is removed in linear time", async (t) => {
  let reads = 0;
  let given: JsonObject = {
    get gone() {
      reads += 1;
      return null;
    },
    kept: [null],
  };
  let expected: JsonObject = { kept: [null] };
  for (let level = 0; level < 8; level++)
    [given, expected] = [
      { a: [given], b: 1 },
      { a: [expected], b: 1 },
    ];
  t.strictSame(typed<JsonObject>(given), expected);
  t.ok(reads <= 2, `the innermost field was read ${reads} times`);
});
