import t from "tap";
import { isLargeBody } from "../src/large-objects/large-writes.ts";
import { largeValuesMin } from "../src/request/large-documents.ts";
import type { ApiRequest } from "../src/request/response.ts";

const [apply, long] = ["application/apply-patch+yaml", "é".repeat(50_000)];

function isLarge(type: string, text: string): boolean {
  return isLargeBody(
    { body: Buffer.from(text), headers: { "content-type": type } } as unknown as ApiRequest,
    largeValuesMin,
  );
}

t.test("an apply that is sent as JSON needs a thread only for its number of values", async (t) => {
  t.notOk(isLarge(apply, JSON.stringify({ data: { a: long } })));
  t.ok(isLarge(apply, JSON.stringify({ data: Array<number>(largeValuesMin).fill(0) })));
  t.ok(isLarge(apply, `{"data": {a: ${long}}}`), "YAML's flow style is not JSON");
  t.ok(isLarge("application/yaml", JSON.stringify({ data: { a: long } })), "only an apply uses the JSON parser");
});
