// Replaces several paths of a directory as one unit, across crashes. Everything stays inside the directory, which may
// be a mount point.
//
// Invariants:
//  I1. nothing outside the work folder changes before the journal is durable;
//  I2. once it is, `finishReplacement` completes the change, however often it is interrupted;
//  I3. replaced paths are moved, never deleted.
import { existsSync } from "node:fs";
import { mkdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { confinedPath } from "@triarch/base";
import { BackupError } from "./errors.ts";
import { syncPath, syncTree } from "./files.ts";

/** Paths are relative to the directory. */
export interface Replacement {
  /** Receives what is replaced or removed. */
  readonly keptIn: string;
  readonly remove: readonly string[];
  /** Each exists below `staged`. The last one is moved out first and moved in last. */
  readonly install: readonly string[];
}

/** The work folder of `root`, and its content. */
export function replacementPaths(root: string) {
  const work = join(root, ".restore");
  return { work, staged: join(work, "staged"), scratch: join(work, "scratch"), journal: join(work, "journal.json") };
}

/** Commits to the replacement and carries it out. @returns the folder with the old content, if there was any */
export async function commitReplacement(root: string, replacement: Replacement): Promise<string | undefined> {
  const { staged, journal } = replacementPaths(root);
  requireConfined(root, replacement);
  await syncTree(staged);
  await writeFile(`${journal}.new`, JSON.stringify({ formatVersion: 1, ...replacement }), { flush: true });
  await move(root, { from: `${journal}.new`, to: journal }); // I1
  await finishReplacement(root);
  const kept = join(root, replacement.keptIn);
  return existsSync(kept) ? kept : undefined;
}

/** @returns whether there was a committed replacement to finish */
export async function finishReplacement(root: string): Promise<boolean> {
  const { work, staged, journal } = replacementPaths(root);
  if (!existsSync(journal)) return false;
  const { formatVersion, keptIn, remove, install } = JSON.parse(await readFile(journal, "utf8")) as Replacement & {
    formatVersion: number;
  };
  if (formatVersion !== 1)
    throw new BackupError(`${journal} was written by a newer version of triarch; use that version`);
  requireConfined(root, { keptIn, remove, install });
  const pending = install.filter((path) => existsSync(join(staged, path))); // I2
  for (const path of [...pending.toReversed(), ...remove]) {
    if (existsSync(join(root, path))) await move(root, { from: join(root, path), to: join(root, keptIn, path) }); // I3
  }
  for (const path of pending) await move(root, { from: join(staged, path), to: join(root, path) });
  await rm(journal);
  await syncPath(work);
  return true;
}

/** @throws PathError, before anything is moved, if a path is not below the directory */
function requireConfined(root: string, { keptIn, remove, install }: Replacement): void {
  for (const path of [keptIn, ...remove, ...install]) confinedPath(root, path);
}

async function move(root: string, { from, to }: { readonly from: string; readonly to: string }): Promise<void> {
  await mkdir(dirname(to), { recursive: true, mode: 0o700 });
  await rename(from, to);
  for (let path = to; path.length > root.length; path = dirname(path)) await syncPath(dirname(path));
  await syncPath(dirname(from));
}
