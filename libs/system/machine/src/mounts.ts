// Mounts in the current mount namespace.
import { basename, dirname, join, relative, resolve } from "node:path";
import { ignoreMissing } from "@triarch/base";
import type { Platform, WithPlatform } from "@triarch/platform";
import { runCommand, tryCommand } from "./command.ts";

export interface MountEntry {
  readonly path: string;
  readonly propagation: "shared" | "slave" | "private";
}

interface TableEntry extends MountEntry {
  readonly id: string;
  /** The device's number, followed by the mounted directory of its file system. */
  readonly source: string;
  /** All that the kernel says about the mount. */
  readonly line: string;
}

const detachPatienceMs = 5_000;

/** The mount points at or below `directory`, in the order in which they can be unmounted. */
export async function mountsBelow(directory: string, { platform }: WithPlatform): Promise<string[]> {
  const root = await platform.files.realpath(directory).catch(ignoreMissing);
  if (root === undefined) return [];
  return (await mountTable(platform))
    .map(({ path }) => path)
    .filter((path) => isWithin(path, root))
    .reverse();
}

/** It does not touch the path itself, so it also returns for a file system that hangs. */
export async function isMountPoint(path: string, { platform }: WithPlatform): Promise<boolean> {
  const parent = await platform.files.realpath(dirname(path)).catch(ignoreMissing);
  return (
    parent !== undefined && (await mountTable(platform)).some((mount) => mount.path === join(parent, basename(path)))
  );
}

/** The mount that holds an existing path. Undefined in a chroot whose root is not a mount point. */
export async function mountOf(path: string, { platform }: WithPlatform): Promise<MountEntry | undefined> {
  return holderOf(await platform.files.realpath(path), platform);
}

/** The id of the mount that holds a path, by its name alone: it follows no link, and does not touch the path. */
export async function mountIdByName(path: string, { platform }: WithPlatform): Promise<string | undefined> {
  return (await holderOf(resolve(path), platform))?.id;
}

async function holderOf(path: string, platform: Platform): Promise<TableEntry | undefined> {
  const holders = (await mountTable(platform)).filter((mount) => isWithin(path, mount.path));
  // The sort is stable, so of two mounts on one path the upper one is last.
  return holders.toSorted((left, right) => left.path.length - right.path.length).at(-1);
}

/** Lets mounts below a directory propagate to and from containers. Idempotent. */
export async function makeSharedMount(directory: string, { platform }: WithPlatform): Promise<void> {
  if ((await mountOf(directory, { platform }))?.propagation === "shared") return;
  if (!(await isMountPoint(directory, { platform })))
    await runCommand("mount", ["--rbind", directory, directory], { platform });
  await runCommand("mount", ["--make-rshared", directory], { platform });
}

/** Undoes the bind of `makeSharedMount`, if nothing is mounted below it. Any other mount on the directory stays. */
export async function removeSelfBind(directory: string, { platform }: WithPlatform): Promise<void> {
  const path = await platform.files.realpath(directory).catch(ignoreMissing);
  if (path === undefined || (await mountsBelow(path, { platform })).some((mount) => mount !== path)) return;
  const holders = (await mountTable(platform))
    .filter((mount) => isWithin(path, mount.path))
    .toSorted((left, right) => left.path.length - right.path.length);
  // Two processes that share the directory at the same time each bind it.
  for (let top = holders.pop(); top?.path === path; top = holders.pop()) {
    const covered = holders.at(-1);
    if (covered === undefined || top.source !== join(covered.source, relative(covered.path, path))) return;
    await tryCommand("umount", ["--lazy", "--no-canonicalize", path], { platform });
  }
}

/** Mounts a tmpfs on an existing directory. @returns false if something is mounted there already */
export function mountTmpfs(
  directory: string,
  options: readonly string[],
  { platform }: WithPlatform,
): Promise<boolean> {
  return mountOnce(platform, "tmpfs", directory, options);
}

/** As `mountTmpfs`, with a hugetlbfs. */
export function mountHugePages(
  directory: string,
  options: readonly string[],
  { platform }: WithPlatform,
): Promise<boolean> {
  return mountOnce(platform, "hugetlbfs", directory, options);
}

async function mountOnce(
  platform: Platform,
  type: string,
  directory: string,
  options: readonly string[],
): Promise<boolean> {
  if ((await mountsBelow(directory, { platform })).includes(await platform.files.realpath(directory))) return false;
  await runCommand("mount", ["-t", type, "-o", options.join(","), type, directory], { platform });
  return true;
}

/**
 * `source` is not resolved in advance, so `/proc/PID/fd/N` binds exactly the open file. The bind leaves the source's
 * peer group, so that unmounting it never detaches a file system that the host has mounted below the source.
 */
export async function bindMount(source: string, target: string, { platform }: WithPlatform): Promise<void> {
  await runCommand("mount", ["--no-canonicalize", "--bind", source, target], { platform });
  await runCommand("mount", ["--no-canonicalize", "--make-slave", target], { platform });
  // Shared again, in a group of its own, so that the host's mounts still reach containers.
  await runCommand("mount", ["--no-canonicalize", "--make-shared", target], { platform });
}

/** Detaches every mount at or below `directory`, also busy ones. */
export async function unmountBelow(directory: string, { platform }: WithPlatform): Promise<void> {
  const paths = await mountsBelow(directory, { platform });
  // A bind that an earlier release made is still a peer of its source, to which an unmount below it would propagate.
  const hasMountsBelow = (path: string): boolean => paths.some((other) => other.startsWith(`${path}/`));
  for (const path of paths.filter(hasMountsBelow))
    await runCommand("mount", ["--no-canonicalize", "--make-rslave", path], { platform });
  for (const path of paths) await detach(platform, path);
}

/** Detaching a file system's last mount also shuts it down, for which `umount` can wait as long as the disk hangs. */
async function detach(platform: Platform, path: string): Promise<void> {
  // A file system's own helper, such as umount.nfs, would wait for the server.
  const exit = runCommand("umount", ["--lazy", "--internal-only", "--no-canonicalize", path], { platform });
  const late = Promise.withResolvers<"late">();
  using _timer = platform.timers.after(detachPatienceMs, () => late.resolve("late"));
  if ((await Promise.race([exit, late.promise])) !== "late") return;
  if ((await mountTable(platform)).some((mount) => mount.path === path)) await exit;
}

/** Removes a tree. It unmounts first and fails if that fails, so it never deletes files through a bind mount. */
export async function removeMountedTree(directory: string, { platform }: WithPlatform): Promise<void> {
  if ((await mountsBelow(directory, { platform })).length > 0) {
    await unmountBelow(directory, { platform });
    const [left] = await mountsBelow(directory, { platform });
    if (left !== undefined) throw new Error(`cannot remove ${directory}, because ${left} is still mounted`);
  }
  await platform.files.rm(directory, { recursive: true, force: true });
}

export async function mountTable(platform: Platform): Promise<TableEntry[]> {
  const table = (await platform.files.readFile("/proc/self/mountinfo", "utf8").catch(ignoreMissing)) ?? "";
  return table
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => {
      const fields = line.split(" ");
      const has = (tag: string): boolean =>
        fields.slice(6, fields.indexOf("-", 6)).some((field) => field.startsWith(tag));
      const propagation = has("shared:") ? "shared" : has("master:") ? "slave" : "private";
      const source = `${fields[2]}${unescapePath(fields[3] ?? "")}`;
      return { id: fields[0] ?? "", path: unescapePath(fields[4] ?? ""), propagation, source, line };
    });
}

function isWithin(path: string, directory: string): boolean {
  return directory === "/" || path === directory || path.startsWith(`${directory}/`);
}

/** The kernel writes space, tab, newline and backslash as octal escapes. */
function unescapePath(path: string): string {
  return path.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)));
}
