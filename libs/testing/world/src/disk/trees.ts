// The recursive operations that Node builds from system calls.
import { dirname, join } from "node:path";
import { codedError, codeOf, fail, ignoring } from "./errors.ts";
import { Directory, SymbolicLink, type Inode } from "./inode.ts";
import { childOf } from "./lookup.ts";
import type { SystemCalls } from "./system-calls.ts";

/** @returns the first directory that it created */
export function makeDirectories(calls: SystemCalls, path: string, mode?: number): string | undefined {
  try {
    calls.mkdir(path, mode);
    return path;
  } catch (error) {
    if (codeOf(error) === "EEXIST" && calls.stat(path, "mkdir") instanceof Directory) return undefined;
    if (codeOf(error) !== "ENOENT") throw error;
  }
  const parent = ignoring(["ENOENT"], () => calls.lstat(dirname(path)));
  if (parent instanceof SymbolicLink) fail("ENOTDIR", { syscall: "mkdir", path });
  const first = makeDirectories(calls, dirname(path), mode);
  calls.mkdir(path, mode);
  return first ?? path;
}

export function remove(calls: SystemCalls, path: string, options: { recursive?: boolean; force?: boolean }): void {
  const inode = ignoring(options.force === true ? ["ENOENT"] : [], () => calls.lstat(path));
  if (inode === undefined) return;
  if (!(inode instanceof Directory)) return calls.unlink(path);
  if (options.recursive !== true) {
    const message = `Path is a directory: rm returned EISDIR (is a directory) ${path}`;
    throw codedError("ERR_FS_EISDIR", message, { syscall: "rm", path });
  }
  for (const name of inode.names()) remove(calls, `${path}/${name}`, options);
  calls.rmdir(path);
}

/** Sorted, with each directory before its entries. Paths are relative, and symbolic links are not followed. */
export function* entriesOf(directory: Directory, recursive: boolean, prefix = ""): Generator<[string, Inode]> {
  for (const name of directory.names()) {
    const inode = childOf(directory, name);
    if (inode === undefined) continue;
    const path = join(prefix, name);
    yield [path, inode];
    if (recursive && inode instanceof Directory) yield* entriesOf(inode, true, path);
  }
}
