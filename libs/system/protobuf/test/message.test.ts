import t from "tap";
import { encodeField, field, message } from "../src/index.ts";

const note = message({ text: field.string(1), count: field.integer(2), labels: field.stringMap(3) });

t.test("messages have the standard wire form, and unknown fields are skipped", (t) => {
  const bytes = Buffer.from(note.encode({ text: "a", count: -1, labels: { k: "v" } }));
  t.equal(bytes.toString("hex"), "0a0161" + "10ffffffffffffffffff01" + "1a060a016b120176");
  t.same(message({ count: field.integer(2), other: field.strings(9) }).decode(bytes), { count: -1, other: [] });
  t.equal(note.decode(note.encode({ count: 2 ** 52 + 1 })).count, 2 ** 52 + 1);
  t.throws(() => note.decode(bytes.subarray(0, -1)));
  t.end();
});

t.test("an integer beyond 2^53 is rounded, such as a time in nanoseconds", async (t) => {
  t.equal(note.decode(note.encode({ count: 1.8e18 })).count, 1.8e18);
});

t.test("a map takes any key, and decoded messages do not share one", async (t) => {
  const labels = JSON.parse('{"__proto__":"a","":""}') as Record<string, string>;
  t.same(Object.entries(note.decode(note.encode({ labels })).labels), Object.entries(labels));
  t.same(Object.keys(note.decode(new Uint8Array()).labels), []);
});

t.test("lists of integers are written packed, and read in both forms", async (t) => {
  const groups = message({ ids: field.integers(1) });
  t.equal(Buffer.from(groups.encode({ ids: [0, 300] })).toString("hex"), "0a0300ac02");
  t.same(groups.decode(Buffer.from("0a0300ac02" + "0807", "hex")).ids, [0, 300, 7]);
});

t.test("an optional field is written even if it is zero", async (t) => {
  t.same([...encodeField(field.optionalInteger(2), 0)], [0x10, 0]);
  t.same([...encodeField(field.integer(2), 0)], []);
});
