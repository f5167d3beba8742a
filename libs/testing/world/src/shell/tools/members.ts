// A file, folder or link on its way from one tree to another.
import { posix } from "node:path";
import { Directory, SymbolicLink, type Inode } from "../../disk/inode.ts";
import { makeDirectories } from "../../disk/trees.ts";
import { sleep, type Surroundings } from "../tool.ts";
import type { View } from "../view.ts";

export interface Member {
  readonly path: string;
  readonly type: "d" | "f" | "l";
  readonly permissions: number;
  readonly mtimeMs: number;
  /** Of a link, its target. */
  readonly content: string;
}

/** A small file stands for a large one, so that accidents meet copies that are half done. */
const copyMs = { min: 20, spread: 100 };

export function typeOf(inode: Inode): Member["type"] {
  if (inode instanceof Directory) return "d";
  return inode instanceof SymbolicLink ? "l" : "f";
}

/** Parents come first. What vanishes meanwhile is left out. */
export async function* walk(view: View, path: string, depthMax = Infinity): AsyncGenerator<readonly [string, Inode]> {
  const inode = await view.find(path);
  if (inode === undefined) return;
  yield [path, inode];
  if (inode instanceof Directory && depthMax > 0)
    for (const name of inode.names()) yield* walk(view, `${path.replace(/\/$/, "")}/${name}`, depthMax - 1);
}

/** @throws Error ENOENT */
export async function readMember(view: View, path: string): Promise<Member> {
  const inode = await view.call(path, (calls, outside) => calls.lstat(outside));
  const { attributes, mtimeMs } = inode;
  const type = typeOf(inode);
  const content = inode instanceof SymbolicLink ? inode.target : type === "f" ? await view.read(path) : "";
  return { path, type, permissions: attributes.permissions, mtimeMs, content };
}

/** With its parents. A folder gets its time only from `restoreAttributes`, once it has its entries. */
export async function writeMember(view: View, member: Member, whileEmpty?: () => Promise<void>): Promise<void> {
  const { path, type, content } = member;
  await view.call(type === "d" ? path : posix.dirname(path), makeDirectories);
  if (type === "d") return;
  if (type === "l") await view.call(path, (calls, outside) => calls.symlink(content, outside));
  else {
    await view.write(path, "");
    await whileEmpty?.();
    await view.write(path, content, "a");
  }
  await restoreAttributes(view, member);
}

export function restoreAttributes(view: View, { path, permissions, mtimeMs }: Member): Promise<void> {
  return view.call(path, (calls, outside) => {
    const inode = calls.lstat(outside);
    inode.setAttributes({ permissions });
    inode.mtimeMs = mtimeMs;
  });
}

export function awaitCopy(around: Surroundings): Promise<void> {
  return sleep(around, copyMs.min + copyMs.spread * around.process.computer.simulation.rng.next());
}
