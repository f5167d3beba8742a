import t from "tap";
import { deepEqual, exactJson, parseExactJson } from "../src/index.ts";

t.test("a large integer survives at every offset", async (t) => {
  for (const literal of ["9007199254740993", "-9007199254740993", "9223372036854775807", "-9223372036854775808"]) {
    const texts = Array.from({ length: 40 }, (_, length) => `["${"1".repeat(length)}",12,${literal}]`);
    t.strictSame(
      texts.map((text) => exactJson(parseExactJson(text))),
      texts,
    );
    t.equal(parseExactJson(literal), BigInt(literal));
  }
});

t.test("safe integers, floats and integers past int64 stay numbers", async (t) => {
  const text = '[9007199254740991,1e18,0.12345678901234567,9223372036854775808,"9007199254740993 "]';
  t.strictSame(parseExactJson(text), JSON.parse(text));
  t.ok(deepEqual(1e18, 10n ** 18n));
  t.notOk(deepEqual(1e18, 10n ** 18n + 1n));
});
