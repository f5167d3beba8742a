// Compares the regular expression engine with JavaScript's, and checks that its time is bounded.
import t from "tap";
import { type Rng, seededRng } from "@triarch/base";
import { findPattern, matchesPattern, patternProblem } from "../src/patterns.ts";
import { countSteps, StepsError } from "../src/steps.ts";

t.test("matches and invalid patterns", async (t) => {
  const found: readonly (readonly [pattern: string, text: string, spans: readonly string[]])[] = [
    ["[0-9]+", "a1b22", ["1", "22"]],
    ["a|ab", "abab", ["a", "a"]],
    ["(?i)AB?", "xaB", ["aB"]],
    ["a{2,3}?", "aaaaa", ["aa", "aa"]],
    ["^b|c$", "bcbc", ["b", "c"]],
    [String.raw`\bfoo\b`, "foo food foo", ["foo", "foo"]],
    [String.raw`[[:alpha:]\d-]+`, "a-1 b", ["a-1", "b"]],
    [String.raw`\p{Greek}+|\Q.*\E`, "xαβ.*", ["αβ", ".*"]],
    [String.raw`\Qa*b\E+\Q\E`, "a*bb a*", ["a*bb"]],
    ["[^a-c]", "abcd", ["d"]],
    ["x*", "axb", ["", "x", ""]],
    ["(?m)^.$", "a\nb", ["a", "b"]],
  ];
  for (const [pattern, text, spans] of found) t.strictSame(findPattern(pattern, text, -1), spans, pattern);
  for (const pattern of ["(", "a)", "[a", "*a", "a**", "(?=a)", String.raw`\1`, "a{2,1}", "a{1001}", "[b-a]"]) {
    t.type(patternProblem(pattern), "string", pattern);
  }
  t.notOk(matchesPattern("(a+)+$", `${"a".repeat(50_000)}!`), "no pattern takes exponential time");
  t.match(patternProblem("((a{100}){100}){100}"), /too large/);
});

function oneOf<T>(rng: Rng, items: readonly T[]): T {
  return items[Math.floor(rng.next() * items.length)] as T;
}

/** Uses only syntax that RE2 and JavaScript interpret identically. */
function randomPattern(rng: Rng, depth: number): string {
  const inner = (): string => randomPattern(rng, depth - 1);
  const atoms = ["a", "b", "-", "[ab]", "[^a]", String.raw`\w`, String.raw`\d`, ".", "^", "$", String.raw`\b`, ""];
  if (depth === 0) return oneOf(rng, atoms);
  switch (oneOf(rng, ["atom", "row", "row", "choice", "repeat", "repeat"])) {
    case "row":
      return inner() + inner();
    case "choice":
      return `(?:${inner()}|${inner()})`;
    case "repeat":
      // A repeated part always consumes a character, because the two engines treat empty repetitions differently.
      return `(?:${oneOf(rng, ["a", "b", "[ab]"])}${inner()})${oneOf(rng, ["*", "+", "?", "*?", "+?", "{2}", "{1,3}", "{2,}"])}`;
    default:
      return oneOf(rng, atoms);
  }
}

t.test("matches agree with JavaScript's", async (t) => {
  const rng = seededRng(7);
  for (let round = 0; round < 3_000; round++) {
    const pattern = randomPattern(rng, 4);
    const text = Array.from({ length: Math.floor(rng.next() * 9) }, () =>
      oneOf(rng, ["a", "b", "-", "1", "\n", "é"]),
    ).join("");
    const reference = new RegExp(pattern.replaceAll(".", "[^\n]"), "gu");
    const what = `${JSON.stringify(pattern)} in ${JSON.stringify(text)}`;
    const first = text.match(reference)?.[0];
    if (matchesPattern(pattern, text) !== (first !== undefined) || findPattern(pattern, text, 1)[0] !== first)
      t.fail(what);
  }
});

t.test("each thread counts against the step limit", async (t) => {
  const text = "a".repeat(50_000);
  const limited = (pattern: string, stepsMax: number) => (): unknown =>
    countSteps(stepsMax, () => matchesPattern(pattern, text));
  t.throws(limited("(a{1000}){19}b", 100_000), StepsError);
  t.throws(() => countSteps(1_000_000, () => findPattern("a.*b|a", text, -1)), StepsError);
  t.doesNotThrow(limited("^[a-z]([-a-z0-9]*[a-z0-9])?$", 1_000));
});
