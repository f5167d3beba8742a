// Replaces several paths of a directory as one unit, across crashes. The directory may be a mount point, and so may the
// folder that holds a path, or a link to another disk. A rename cannot cross disks, so such a folder gets a work folder
// and a kept folder of its own: `store/member` waits in `store/.restore/member` and is kept in `store/KEPT/member`.
//
// Invariants:
//  I1. nothing outside the work folders changes before the journal is durable;
//  I2. once it is, `finishReplacement` completes the change, however often it is interrupted;
//  I3. replaced paths are moved, never deleted, and stay on their disk;
//  I4. a copy on another disk is complete and durable once the staged path is gone, and is ignored until then.
import { basename, dirname, join } from "node:path";
import { confinedPath } from "@triarch/base";
import type { Platform, WithPlatform } from "@triarch/platform";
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

const workName = ".restore";

/** The work folder of `root`, and its content. */
export function replacementPaths(root: string) {
  const work = join(root, workName);
  return { work, staged: join(work, "staged"), scratch: join(work, "scratch"), journal: join(work, "journal.json") };
}

/** Commits to the replacement and carries it out. @returns the folder with the old content, if there was any */
export async function commitReplacement(
  root: string,
  replacement: Replacement,
  { platform }: WithPlatform,
): Promise<string | undefined> {
  const { staged, journal } = replacementPaths(root);
  requireConfined(root, replacement);
  await syncTree(platform, staged);
  // Before the commit, so that a full disk changes nothing.
  for (const path of replacement.install) await transfer(platform, root, path);
  await platform.files.writeFile(`${journal}.new`, JSON.stringify({ formatVersion: 1, ...replacement }), {
    flush: true,
  });
  await move(platform, root, { from: `${journal}.new`, to: journal }); // I1
  await finishReplacement(root, { platform });
  const kept = join(root, replacement.keptIn);
  return platform.files.existsSync(kept) ? kept : undefined;
}

/** @returns whether there was a committed replacement to finish */
export async function finishReplacement(root: string, { platform }: WithPlatform): Promise<boolean> {
  const { work, journal } = replacementPaths(root);
  if (!platform.files.existsSync(journal)) return false;
  const { formatVersion, keptIn, remove, install } = JSON.parse(
    await platform.files.readFile(journal, "utf8"),
  ) as Replacement & {
    formatVersion: number;
  };
  if (formatVersion !== 1)
    throw new BackupError(`${journal} was written by a newer version of triarch; use that version`);
  requireConfined(root, { keptIn, remove, install });
  // 0.2.0 committed without this step.
  for (const path of install) await transfer(platform, root, path);
  const pending = install.flatMap((path) => pendingMove(platform, root, path)); // I2
  for (const path of [...pending.map(({ path }) => path).toReversed(), ...remove]) {
    if (!platform.files.existsSync(join(root, path))) continue;
    const to = (await isOnOtherDisk(platform, root, path)) ? beside(root, path, keptIn) : join(root, keptIn, path);
    await move(platform, root, { from: join(root, path), to }); // I3
  }
  for (const { path, from } of pending) await move(platform, root, { from, to: join(root, path) });
  for (const path of install) {
    if (dirname(path) !== ".") await platform.files.rmdir(dirname(beside(root, path, workName))).catch(() => undefined);
  }
  await platform.files.rm(journal);
  await syncPath(work, { platform });
  return true;
}

/** The folders that hold what a finished replacement has moved out, one for each disk. */
export function keptFolders(
  root: string,
  { keptIn, remove, install }: Replacement,
  { platform }: WithPlatform,
): readonly string[] {
  const folders = [".", ...[...install, ...remove].map((path) => dirname(path))];
  return [...new Set(folders)]
    .map((folder) => join(root, folder, keptIn))
    .filter((folder) => platform.files.existsSync(folder));
}

/** Empty if the path has been installed. */
function pendingMove(
  platform: Platform,
  root: string,
  path: string,
): readonly { readonly path: string; readonly from: string }[] {
  const candidates = [join(replacementPaths(root).staged, path), beside(root, path, workName)];
  const from = candidates.find((candidate) => platform.files.existsSync(candidate));
  if (from !== undefined) return [{ path, from }];
  if (platform.files.existsSync(join(root, path))) return [];
  throw new BackupError(`the new ${join(root, path)} is missing; mount its disk, then run the command again`);
}

/** Moves a staged path to the disk on which it is to be installed, if that is another one. */
async function transfer(platform: Platform, root: string, path: string): Promise<void> {
  const { staged, scratch } = replacementPaths(root);
  const [from, to, folder] = [join(staged, path), beside(root, path, workName), dirname(join(root, path))];
  if (!platform.files.existsSync(from) || dirname(path) === ".") return;
  if (!platform.files.existsSync(folder) && platform.files.lstatSync(folder, { throwIfNoEntry: false }) !== undefined) {
    throw new BackupError(`${folder} is a link to a path that does not exist; mount its disk, or remove the link`);
  }
  await platform.files.rm(to, { recursive: true, force: true }); // I4
  if (!(await isOnOtherDisk(platform, root, path))) return;
  try {
    await platform.files.mkdir(dirname(to), { recursive: true, mode: 0o700 });
    await platform.files.cp(from, to, { recursive: true });
    await syncTree(platform, dirname(to));
    await syncPath(folder, { platform });
  } catch (error) {
    await platform.files.rm(to, { recursive: true, force: true });
    throw error;
  }
  const discarded = join(scratch, "transferred");
  await platform.files.rm(discarded, { recursive: true, force: true });
  await move(platform, root, { from, to: discarded }); // I4
}

/**
 * Device numbers do not reveal a bind mount. Linux compares the mounts of a rename before it looks for the file, so the
 * rename of a missing file does.
 */
async function isOnOtherDisk(platform: Platform, root: string, path: string): Promise<boolean> {
  const folder = dirname(join(root, path));
  if (!platform.files.existsSync(folder)) return false;
  if (platform.files.statSync(folder).dev !== platform.files.statSync(root).dev) return true;
  return await platform.files.rename(join(replacementPaths(root).work, ".absent"), join(folder, ".absent")).then(
    () => false,
    (error: NodeJS.ErrnoException) => error.code === "EXDEV",
  );
}

/** `a/b` becomes `a/NAME/b`. */
function beside(root: string, path: string, name: string): string {
  return join(root, dirname(path), name, basename(path));
}

/** @throws PathError, before anything is moved, if a path is not below the directory */
function requireConfined(root: string, { keptIn, remove, install }: Replacement): void {
  for (const path of [keptIn, ...remove, ...install]) confinedPath(root, path);
}

async function move(
  platform: Platform,
  root: string,
  { from, to }: { readonly from: string; readonly to: string },
): Promise<void> {
  await platform.files.mkdir(dirname(to), { recursive: true, mode: 0o700 });
  await platform.files.rename(from, to);
  for (let path = to; path.length > root.length; path = dirname(path)) await syncPath(dirname(path), { platform });
  await syncPath(dirname(from), { platform });
}
