import * as fc from "fast-check";
import t from "tap";
import { decodeText, parseDurationMs, parseGoDurationNanos } from "../src/index.ts";

t.test("every int64 survives Go's duration notation", async (t) => {
  const roundTrip = fc.property(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), (nanos) => {
    const size = nanos < 0n ? -nanos : nanos;
    const seconds = size / 10n ** 9n;
    const fraction = String(size % 10n ** 9n).padStart(9, "0");
    return parseGoDurationNanos(`${nanos < 0n ? "-" : ""}${seconds / 3600n}h${seconds % 3600n}.${fraction}s`) === nanos;
  });
  await t.resolves(fc.assert(roundTrip, { seed: 1 }));
  t.strictSame(["0", "+.5us", "1.µs"].map(parseGoDurationNanos), [0n, 500n, 1000n]);
  for (const bad of ["", "-", "5", ".s", "1d", "1s5", "1..2s", " 1s", "9223372036854775808ns"]) {
    t.equal(parseGoDurationNanos(bad), undefined, bad);
  }
});

t.test("a setting may use days, but no sign and no bare number", async (t) => {
  t.strictSame(["7d", "5m30s", "0.5ms"].map(parseDurationMs), [604_800_000, 330_000, 0.5]);
  t.strictSame(["-1s", "0", "10"].map(parseDurationMs), [undefined, undefined, undefined]);
});

t.test("saved files decode to the same string", async (t) => {
  const saved = "a: é\r\nb\r";
  const utf16 = (text: string) => [Buffer.from(text, "utf16le"), Buffer.from(text, "utf16le").swap16()];
  for (const bytes of [Buffer.from(saved), Buffer.from(`\ufeff${saved}`), ...utf16(`\ufeff${saved}`)])
    t.equal(decodeText(bytes), "a: é\nb\n");
  for (const bytes of [...utf16(saved), ...utf16("a: b"), ...utf16("\ufeff\ud800")])
    t.throws(() => decodeText(bytes), /save it as UTF-8/);
  t.throws(() => decodeText(Buffer.from("é", "latin1")), /save it as UTF-8/);
});
