// Mounts in the current mount namespace.
import { readFile, realpath, rm } from "node:fs/promises";
import { runCommand } from "./command.ts";

/** The mount points at or below `directory`, in the order in which they can be unmounted. */
export async function mountsBelow(directory: string): Promise<string[]> {
  const root = await realpath(directory).catch(ignoreMissing);
  if (root === undefined) return [];
  const table = (await readFile("/proc/self/mounts", "utf8").catch(ignoreMissing)) ?? "";
  return table
    .split("\n")
    .map((line) => unescapePath(line.split(" ")[1] ?? ""))
    .filter((path) => path === root || path.startsWith(`${root}/`))
    .reverse();
}

/** Mounts a tmpfs on an existing directory. @returns false if something is mounted there already */
export async function mountTmpfs(directory: string, options: readonly string[]): Promise<boolean> {
  if ((await mountsBelow(directory)).includes(await realpath(directory))) return false;
  await runCommand("mount", ["-t", "tmpfs", "-o", options.join(","), "tmpfs", directory]);
  return true;
}

/** `source` is not resolved in advance, so `/proc/PID/fd/N` binds exactly the open file. */
export async function bindMount(source: string, target: string): Promise<void> {
  await runCommand("mount", ["--no-canonicalize", "--bind", source, target]);
}

/** Detaches every mount at or below `directory`, also busy ones. */
export async function unmountBelow(directory: string): Promise<void> {
  for (const path of await mountsBelow(directory)) await runCommand("umount", ["--lazy", "--no-canonicalize", path]);
}

/** Removes a tree. It unmounts first and fails if that fails, so it never deletes files through a bind mount. */
export async function removeMountedTree(directory: string): Promise<void> {
  await unmountBelow(directory);
  await rm(directory, { recursive: true, force: true });
}

/** The kernel writes space, tab, newline and backslash as octal escapes. */
function unescapePath(path: string): string {
  return path.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)));
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}
