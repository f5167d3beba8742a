// Files of outcomes. Paths are relative to the repository.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import type { Outcome } from "./outcome.ts";
import { top } from "./suites.ts";

export const lastRunFile = ".test-results/last-run.json";

export function readOutcomes(path: string): Outcome[] | undefined {
  const file = resolve(top, path);
  return existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as Outcome[]) : undefined;
}

/** Replaces the file atomically, since a run may be killed at any time. */
export function writeOutcomes(path: string, outcomes: readonly Outcome[]): void {
  const file = resolve(top, path);
  const draft = `${file}.${process.pid}`;
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(draft, JSON.stringify(outcomes));
  renameSync(draft, file);
}
