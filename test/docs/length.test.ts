// An operator can read the guides in an evening. Reference pages and ADRs are for look-up, and have no limit.
// Words are counted as by `wc -w`.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";

const top = join(import.meta.dirname, "..", "..");
const guides = globSync(["docs/tutorial.md", "docs/guides/**/*.md"], { cwd: top });

function checkWords(t: Test, what: string, pages: readonly string[], wordsMax: number): void {
  const text = pages.map((page) => readFileSync(join(top, page), "utf8")).join("\n");
  const words = text.match(/\S+/g)?.length ?? 0;
  t.ok(words > 0 && words <= wordsMax, `${what}: ${words} words, at most ${wordsMax}`);
}

t.test("each guide is short", async (t) => {
  for (const guide of guides) checkWords(t, guide, [guide], 1_200);
});

t.test("the guides are short together", async (t) => {
  checkWords(t, "the guides and the tutorial", guides, 14_000);
});
