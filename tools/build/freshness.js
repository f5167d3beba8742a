// Keeps dist/ of a checkout current. Plain JavaScript: every `triarch` command of a checkout loads it first.
import { spawnSync } from "node:child_process";
import { readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const top = join(import.meta.dirname, "../..");
const stampFile = join(top, "node_modules/.triarch-build");

/** Rebuilds dist/ if one of its sources has changed. Exits the process if the build fails. */
export function ensureBuilt() {
  if (isFresh()) return;
  const args = [join(import.meta.dirname, "main.ts"), "--incremental"];
  if (spawnSync(process.execPath, args, { stdio: ["ignore", 2, 2] }).status !== 0) process.exit(1);
}

/**
 * Records what a build read.
 * @param {string[]} files relative to the checkout
 * @param {number} startedAtMs
 */
export function recordBuild(files, startedAtMs) {
  // Replaced, not overwritten: checkouts with hard-linked node_modules would share one stamp.
  writeFileSync(`${stampFile}.${process.pid}`, JSON.stringify({ startedAtMs, files }));
  renameSync(`${stampFile}.${process.pid}`, stampFile);
}

function isFresh() {
  try {
    const { startedAtMs, files } = JSON.parse(readFileSync(stampFile, "utf8"));
    statSync(join(top, "dist/cli.js"));
    return files.every((file) => statSync(`${top}/${file}`).ctimeMs < startedAtMs);
  } catch {
    return false; // There was no build, or a source has been removed.
  }
}
