import { join } from "node:path";
import t from "tap";
import type { Outcome } from "../../tools/test/outcome.ts";
import { inputHashes, ResultCache } from "../../tools/test/result-cache.ts";
import { stepsOf } from "../../tools/test/steps.ts";
import { suites } from "../../tools/test/suites.ts";

const steps = suites.flatMap(stepsOf);
const lint = steps.find(({ name }) => name === "lint")!;

function outcome(result: "passed" | "failed"): Outcome {
  return { name: "lint", cases: [{ name: "lint", result, durationMs: 1 }], output: "", durationMs: 1 };
}

t.test("only a pass with the same inputs stands in for a run", async (t) => {
  const file = join(t.testdir(), "cache.json");
  const at = (hash: string) => new ResultCache({ lint: hash }, file);
  at("a").save([lint], [outcome("passed")], { lint: "a" });
  t.has(at("a").passed(lint), outcome("passed"));
  t.equal(at("b").passed(lint), undefined, "an input has changed");
  at("a").save([lint], [outcome("failed")], { lint: "a" });
  t.equal(at("a").passed(lint), undefined, "it has failed");
  at("a").save([lint], [outcome("passed")], { lint: "b" });
  t.strictSame([at("a").passed(lint), at("b").passed(lint)], [undefined, undefined], "an input changed during the run");
});

t.test("nx has a target with its own hash for every suite", async (t) => {
  const hashes = await inputHashes();
  const names = [...new Set(steps.map(({ suite }) => suite.name))];
  t.strictSame(Object.keys(hashes), names);
  t.equal(new Set(Object.values(hashes)).size, names.length);
});
