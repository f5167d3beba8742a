// Which suites a change reaches, and whether each suite has declared the packages that it imports.
import { readFileSync } from "node:fs";
import { dirname, join, matchesGlob } from "node:path";
import t from "tap";
import { workspacePackages } from "../../tools/lint/packages.js";
import { exercisedFolders, inputsOf } from "../../tools/test/suite-inputs.ts";
import { filesOf, suites, top, type Suite } from "../../tools/test/suites.ts";

const packages = workspacePackages(top);
const declared = suites.filter(({ exercises }) => exercises !== undefined);
const inputs = new Map(declared.map((suite) => [suite.name, inputsOf(suite)]));

function reachedBy(file: string): string[] {
  const matches = (globs: readonly string[], prefix: string) =>
    globs.some((glob) => glob.startsWith(prefix) && matchesGlob(file, glob.slice(prefix.length)));
  const isInput = (globs: readonly string[]) =>
    matches(globs, "{workspaceRoot}/") && !matches(globs, "!{workspaceRoot}/");
  return [...inputs].flatMap(([name, globs]) => (isInput(globs) ? name : []));
}

/** Follows imports through the files of `test/`. */
function importedFolders(suite: Suite): string[] {
  const [files, folders] = [new Set(filesOf(suite)), new Set<string>()];
  for (const file of files) {
    const source = readFileSync(join(top, file), "utf8");
    for (const [, specifier = ""] of source.matchAll(/^(?:import (?!type )[^;]*?from|export [^;]*?from) "([^"]+)"/gm)) {
      const path = specifier.startsWith(".") ? join(dirname(file), specifier) : "";
      if (path.startsWith("test/") && path.endsWith(".ts")) files.add(path);
      const owner = packages.find(
        ({ folder, manifest }) => path.startsWith(`${folder}/`) || `${specifier}/`.startsWith(`${manifest.name}/`),
      );
      if (owner !== undefined) folders.add(owner.folder);
    }
  }
  return [...folders];
}

t.test("a change to the scheduler does not run the restore tests", async (t) => {
  const restoring = (names: string[]) => names.filter((name) => ["recovery", "runbook", "hosts"].includes(name));
  for (const file of ["apps/scheduler/src/main.ts", "libs/control/scheduling/src/planner.ts"]) {
    t.strictSame(restoring(reachedBy(file)), [], file);
    t.ok(reachedBy(file).includes("scheduling"), file);
  }
  t.equal(restoring(reachedBy("libs/store/wal/src/index.ts")).length, 3, "one to the store does");
});

t.test("a change to a test runs only its own suite", async (t) => {
  t.strictSame(reachedBy("test/recovery/rejoin.test.ts"), ["recovery"]);
  t.strictSame(reachedBy("libs/store/wal/test/damage.test.ts"), []);
});

t.test("each suite declares the packages that it imports", async (t) => {
  for (const suite of declared) {
    const exercised = exercisedFolders(suite.exercises ?? []);
    const undeclared = importedFolders(suite).filter((folder) => !exercised.includes(folder));
    t.strictSame(undeclared, [], suite.name);
  }
});
