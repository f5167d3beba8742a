import { constants } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { codedError, fail, ignoring, unsupported } from "./errors.ts";
import { Directory, SymbolicLink, type Inode } from "./inode.ts";
import type { SystemCalls } from "./system-calls.ts";
import { makeDirectories } from "./trees.ts";

const { COPYFILE_EXCL, COPYFILE_FICLONE, O_CREAT, O_EXCL, O_RDONLY, O_WRONLY } = constants;

/** A path on one machine. */
interface Location {
  readonly calls: SystemCalls;
  readonly path: string;
}

interface CopyOptions {
  readonly recursive?: boolean;
  readonly dereference?: boolean;
  readonly mode?: number;
  readonly filter?: (source: string, target: string) => unknown;
}

export function copyFile(from: Location, to: Location, mode = 0): void {
  if (mode & ~(COPYFILE_EXCL | COPYFILE_FICLONE)) unsupported(`the copy mode ${mode}`);
  const call = { syscall: "copyfile", path: from.path, dest: to.path };
  using source = from.calls.open(from.path, O_RDONLY, 0, call);
  using target = to.calls.open(to.path, O_WRONLY | O_CREAT | (mode & COPYFILE_EXCL ? O_EXCL : 0), 0o666, call);
  if (source.inode === target.inode) return;
  target.truncate(0);
  target.inode.setAttributes({ permissions: source.inode.attributes.permissions });
  const isCopied = ignoring(["EISDIR", "ENOSPC"], () => {
    target.writeAll(source.readToEnd());
    return true;
  });
  if (isCopied) return;
  to.calls.unlink(to.path);
  fail(source.inode instanceof Directory ? "EISDIR" : "ENOSPC", call);
}

/** Node's `cp`. */
export function copyTree(from: Location, to: Location, options: CopyOptions): void {
  const isWanted = options.filter?.(from.path, to.path) ?? true;
  if (isWanted instanceof Promise) unsupported("an asynchronous filter");
  if (!isWanted) return;
  const stat = ({ calls, path }: Location): Inode => (options.dereference ? calls.stat(path) : calls.lstat(path));
  const source = stat(from);
  const existing = ignoring(["ENOENT"], () => stat(to));
  const conflict = conflictOf(source, existing, isInside(to, from), options);
  if (conflict !== undefined) {
    throw codedError(conflict, `${conflict}: cannot copy ${from.path} to ${to.path}`, { syscall: "cp", path: to.path });
  }
  makeDirectories(to.calls, dirname(to.path));
  if (source instanceof Directory) {
    if (existing === undefined) to.calls.mkdir(to.path);
    for (const name of source.names()) copyTree(child(from, name), child(to, name), options);
    if (existing === undefined) stat(to).setAttributes({ permissions: source.attributes.permissions });
  } else if (source instanceof SymbolicLink) {
    if (existing instanceof SymbolicLink) to.calls.unlink(to.path);
    to.calls.symlink(resolve(from.calls.cwd, dirname(from.path), source.target), to.path);
  } else {
    if (existing !== undefined) to.calls.unlink(to.path);
    copyFile(from, to, options.mode);
  }
}

/** `cp -aT`: it keeps owners, modification times, hard links and the targets of symbolic links. */
export function archive(from: Location, to: Location, copies = new Map<Inode, string>()): void {
  const source = from.calls.lstat(from.path);
  if (from.calls === to.calls && (from.path === to.path || isInside(to, from))) {
    fail("EINVAL", { syscall: "cp", path: from.path, dest: to.path });
  }
  if (source instanceof Directory) {
    makeDirectories(to.calls, to.path);
    for (const name of source.names()) archive(child(from, name), child(to, name), copies);
  } else {
    ignoring(["ENOENT"], () => to.calls.unlink(to.path));
    const copy = copies.get(source);
    if (copy !== undefined) return to.calls.link(copy, to.path);
    if (source instanceof SymbolicLink) to.calls.symlink(source.target, to.path);
    else copyFile(from, to);
    copies.set(source, to.path);
  }
  const target = to.calls.lstat(to.path);
  target.setAttributes(source.attributes);
  target.mtimeMs = source.mtimeMs;
  using file = target instanceof SymbolicLink ? undefined : to.calls.open(to.path, O_RDONLY);
  file?.sync();
  target.volume.commit();
}

function conflictOf(
  source: Inode,
  existing: Inode | undefined,
  isNested: boolean,
  options: CopyOptions,
): string | undefined {
  if (source === existing) return "ERR_FS_CP_EINVAL";
  if (!(source instanceof Directory)) return existing instanceof Directory ? "ERR_FS_CP_NON_DIR_TO_DIR" : undefined;
  if (existing !== undefined && !(existing instanceof Directory)) return "ERR_FS_CP_DIR_TO_NON_DIR";
  if (isNested) return "ERR_FS_CP_EINVAL";
  return options.recursive ? undefined : "ERR_FS_EISDIR";
}

function isInside(inner: Location, outer: Location): boolean {
  return resolve(inner.calls.cwd, inner.path).startsWith(`${resolve(outer.calls.cwd, outer.path)}/`);
}

function child({ calls, path }: Location, name: string): Location {
  return { calls, path: join(path, name) };
}
