// re2js has no step budget, so it cannot enforce CEL's cost limit. It is the oracle for our engine instead.
import * as fc from "fast-check";
import { RE2JS } from "re2js";
import t from "tap";
import { findPattern, matchesPattern, patternProblem } from "../src/patterns.ts";

const atom = fc.constantFrom(
  "a",
  "b",
  "é",
  ".",
  "\\d",
  "\\w",
  "\\s",
  "[a-c]",
  "[^a]",
  "[[:upper:]]",
  "\\pL",
  "(a|bc)",
  "(?i:A)",
  "(a+b?)",
);
const repeated = fc
  .tuple(atom, fc.constantFrom("", "", "*", "+", "?", "*?", "+?", "{2}", "{1,3}"))
  .map((parts) => parts.join(""));
const piece = fc.oneof(
  { arbitrary: repeated, weight: 5 },
  fc.constantFrom("|", "^", "$", "\\b", "(?m)", "(", ")", "[", "\\1"),
);
const cases = fc.tuple(fc.string({ unit: piece, maxLength: 5 }), fc.string({ unit: fc.constantFrom(..."aabcA1 \né") }));

function oracle(pattern: string, input: string): string {
  try {
    const matcher = RE2JS.compile(pattern).matcher(input);
    return matcher.find() ? `true ${matcher.group()}` : "false ";
  } catch {
    return "invalid";
  }
}

t.test("validity, matching and the first match agree with RE2", async (t) => {
  const ours = (pattern: string, input: string): string =>
    patternProblem(pattern) === undefined
      ? `${matchesPattern(pattern, input)} ${findPattern(pattern, input, 1).join()}`
      : "invalid";
  t.strictSame(
    (await fc.sample(cases, { seed: 1, numRuns: 3_000 })).filter((pair) => ours(...pair) !== oracle(...pair)),
    [],
  );
});
