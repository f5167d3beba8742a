// The limits and defaults that the manual states are those of the source. `stated-constants/` pairs them.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { constantsIn } from "./source-constants.ts";
import { controlPlane } from "./stated-constants/control-plane.ts";
import { guides } from "./stated-constants/guides.ts";
import { limits, requestCosts } from "./stated-constants/limits.ts";
import { nodes } from "./stated-constants/nodes.ts";
import { operations } from "./stated-constants/operations.ts";
import { contradictions, states, unstatedNumbers } from "./statements.ts";

function read(page: string): string {
  return readFileSync(join(import.meta.dirname, "..", "..", "docs", page), "utf8");
}

t.test("constants are read from variables, properties and flags", async (t) => {
  const source = `const kib = 2 ** 10; const limits = { bytesMax: 64 * kib, ms: 1 }; const other = { ms: 2 };
    command.option("--period <duration>", "how often", "40s");`;
  const constants = constantsIn("a.ts", source);
  t.equal(constants.number("bytesMax"), 65_536);
  t.equal(constants.text("--period"), "40s");
  t.throws(() => constants.number("absent"), /a\.ts does not define exactly one number as absent/);
  t.throws(() => constants.number("ms"), /exactly one number/, "a name with two values is rejected");
});

t.test("a changed constant, a changed sentence and an unchecked number are found", async (t) => {
  const page = "A [body](a-1.md) has 1.5 MiB,\nor `75%`, for 2 minutes. At most 4,096 wait.";
  const body = states`body has ${1_572_864}, or ${0.75}, for ${120_000}.`;
  t.same(contradictions(page, [body]), []);
  t.same(contradictions(page, [states`most ${4_097} wait`]), ['the source has 4097 in "most 4,096 wait"']);
  t.same(contradictions(page, [states`most ${"8"} wait`]), ['the page lacks "most 8 wait"']);
  t.same(unstatedNumbers(page, [body]), ["4,096"]);
});

const limitPages = { "reference/limits.md": limits, "internals/request-costs.md": requestCosts };

// Several groups may have statements on the same page.
for (const group of [limitPages, controlPlane, guides, nodes, operations]) {
  for (const [page, statements] of Object.entries(group)) {
    t.test(`docs/${page} agrees with the source`, async (t) => {
      t.same(contradictions(read(page), statements), []);
    });
  }
}

t.test("every number on the pages of limits is checked, except HTTP status codes", async (t) => {
  for (const [page, statements] of Object.entries(limitPages)) {
    const unchecked = unstatedNumbers(read(page), statements).filter((number) => !/^4\d\d$/.test(number));
    t.same(unchecked, [], page);
  }
});
