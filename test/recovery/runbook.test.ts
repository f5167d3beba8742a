import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { runbookProcedures } from "./runbook.ts";

t.test("a test executes each procedure of the runbook", async (t) => {
  const tests = readdirSync(import.meta.dirname)
    .map((name) => readFileSync(join(import.meta.dirname, name), "utf8"))
    .join("\n");
  const executed = [...tests.matchAll(/runProcedure\(\s*"([^"]+)"/g)].map(([, heading]) => heading);
  t.same([...new Set(executed)].sort(), [...runbookProcedures().keys()].sort());
});
