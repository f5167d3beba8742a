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

/**
 * `source` is not resolved in advance, so `/proc/PID/fd/N` binds exactly the open file. The bind leaves the source's
 * peer group, so that unmounting it never detaches a file system that the host has mounted below the source.
 */
export async function bindMount(source: string, target: string): Promise<void> {
  await runCommand("mount", ["--no-canonicalize", "--bind", source, target]);
  await runCommand("mount", ["--no-canonicalize", "--make-slave", target]);
  // Shared again, in a group of its own, so that the host's mounts still reach containers.
  await runCommand("mount", ["--no-canonicalize", "--make-shared", target]);
}

/** Detaches every mount at or below `directory`, also busy ones. */
export async function unmountBelow(directory: string): Promise<void> {
  const paths = await mountsBelow(directory);
  // A bind that an earlier release made is still a peer of its source, to which an unmount below it would propagate.
  const hasMountsBelow = (path: string): boolean => paths.some((other) => other.startsWith(`${path}/`));
  for (const path of paths.filter(hasMountsBelow))
    await runCommand("mount", ["--no-canonicalize", "--make-rslave", path]);
  for (const path of paths) await runCommand("umount", ["--lazy", "--no-canonicalize", path]);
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
