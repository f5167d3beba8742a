// The files that can change a suite's result, as nx inputs. A suite whose inputs are unchanged is not run again.
import { globSync } from "node:fs";
import { matchesGlob } from "node:path";
import { workspacePackages } from "../lint/packages.js";
import { filesOf, top, type Suite } from "./suites.ts";

const packages = workspacePackages(top);
const rootTests = globSync("test/**/*.test.ts", { cwd: top });

/** The folders of the packages that the globs match and of all that those depend on, without those marked with `!`. */
export function exercisedFolders(globs: readonly string[]): string[] {
  const candidates = packages.filter(({ folder }) => !globs.includes(`!${folder}`));
  const found = new Set(candidates.filter(({ folder }) => globs.some((glob) => matchesGlob(folder, glob))));
  // A Set's iterator also visits what is added meanwhile.
  for (const { manifest } of found) {
    for (const other of candidates) if (other.manifest.name in (manifest.dependencies ?? {})) found.add(other);
  }
  return [...found].map(({ folder }) => folder).sort();
}

/** For a suite outside the packages. */
export function inputsOf(suite: Suite): string[] {
  const { exercises, reads = [], input = "repository" } = suite;
  if (exercises === undefined) return [input];
  const ownFiles = filesOf(suite);
  const folders = [...exercisedFolders(exercises), "deploy", "examples", "test", "tools"];
  const included = [...folders.map((folder) => `${folder}/**/*`), "*.json", ...reads];
  const excluded = [
    ...["apps", "libs"].flatMap((folder) => [`${folder}/**/*.test.ts`, `${folder}/**/README.md`]),
    "**/*.long.ts",
    ...rootTests.filter((file) => !ownFiles.includes(file)),
  ];
  return [...included.map((glob) => `{workspaceRoot}/${glob}`), ...excluded.map((glob) => `!{workspaceRoot}/${glob}`)];
}
