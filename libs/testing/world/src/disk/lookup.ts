import { fail, type Call } from "./errors.ts";
import { Directory, SymbolicLink, type Inode } from "./inode.ts";

const symbolicLinksMax = 40;
const nameBytesMax = 255;

/** A name in a directory. The root is its own parent. */
export interface Entry {
  readonly parent: Directory;
  readonly name: string;
  /** At a mount point, the root of the mounted volume. */
  readonly inode: Inode | undefined;
  readonly realPath: string;
}

/** Resolves an absolute path as the kernel does. Only its last component may be missing. */
export function lookUp(root: Directory, path: string, last: "follow" | "noFollow", call: Call): Entry {
  const top = { parent: root, name: "", inode: root, realPath: "/" };
  const pending = componentsOf(path);
  const needsDirectory = path.endsWith("/");
  let trail: (Entry & { readonly inode: Directory })[] = [];
  let linkCount = 0;
  for (let name = pending.pop(); name !== undefined; name = pending.pop()) {
    if (name === "..") trail.pop();
    if (name === ".." || name === ".") continue;
    if (Buffer.byteLength(name) > nameBytesMax) fail("ENAMETOOLONG", call);
    const parent = trail.at(-1)?.inode ?? root;
    const realPath = `${trail.at(-1)?.realPath ?? ""}/${name}`;
    const inode = childOf(parent, name);
    const isLast = pending.length === 0;
    if (inode instanceof SymbolicLink && (!isLast || needsDirectory || last === "follow")) {
      if (++linkCount > symbolicLinksMax) fail("ELOOP", call);
      if (inode.target.startsWith("/")) trail = [];
      pending.push(...componentsOf(inode.target));
    } else if (inode instanceof Directory) trail.push({ parent, name, inode, realPath });
    else if (isLast && (inode === undefined || !needsDirectory)) return { parent, name, inode, realPath };
    else fail(inode === undefined ? "ENOENT" : "ENOTDIR", call);
  }
  return trail.at(-1) ?? top;
}

export function childOf(directory: Directory, name: string): Inode | undefined {
  let inode = directory.entries.get(name);
  while (inode instanceof Directory && inode.mounted !== undefined) inode = inode.mounted.root;
  return inode;
}

/** Last first. */
function componentsOf(path: string): string[] {
  return path
    .split("/")
    .filter((name) => name !== "")
    .toReversed();
}
