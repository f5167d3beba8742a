import t from "tap";
import { isNestedTooDeeply, jsonDepthMax, parseUntrustedJson } from "@triarch/apimachinery";

t.test("deep nesting never reaches JSON.parse, where it can corrupt the heap", async (t) => {
  const parse = t.capture(JSON, "parse", JSON.parse);
  t.throws(() => parseUntrustedJson(`{${'"a":{".":{},'.repeat(20_000)}"b":{}}`), /exceeded max depth/);
  t.equal(parse.calls.length, 0);
});

t.test("only brackets outside strings count", async (t) => {
  t.notOk(isNestedTooDeeply(`[[],${"[".repeat(jsonDepthMax - 1)}`));
  t.ok(isNestedTooDeeply("[".repeat(jsonDepthMax + 1)));
  t.notOk(isNestedTooDeeply(JSON.stringify([`"${"[".repeat(5_000)}`])));
  t.ok(isNestedTooDeeply('["]\\\\",'.repeat(5_000)));
});
