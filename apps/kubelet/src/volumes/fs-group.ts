// Gives a writable volume to the pod's fsGroup. Each plugin decides when.
import { join } from "node:path";
import type { PodSecurityContext } from "@triarch/apimachinery";
import { ignoreMissing } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { pin, type PinnedFile } from "./pinned-path.ts";

/** Group read and write; for directories also search and setgid, so that new files inherit the group. */
const fileBits = 0o660;
const directoryBits = 0o2770;

/** With the policy `OnRootMismatch`, a volume whose root is right is left alone. */
export async function applyFsGroup(
  platform: Platform,
  volume: string,
  { fsGroup, fsGroupChangePolicy }: PodSecurityContext = {},
): Promise<void> {
  if (fsGroup === undefined) return;
  await using root = await pin(platform, await platform.files.realpath(volume));
  if (fsGroupChangePolicy !== "OnRootMismatch" || !isOwned(root, fsGroup)) await own(platform, root, fsGroup);
}

/** Children come first, so an interrupted walk leaves the root mismatched. */
async function own(platform: Platform, file: PinnedFile, fsGroup: number): Promise<void> {
  if (file.stats.isSymbolicLink()) return;
  for (const name of file.stats.isDirectory() ? await platform.files.readdir(file.path) : []) {
    await using child = await pin(platform, join(file.path, name)).catch(ignoreMissing);
    if (child !== undefined) await own(platform, child, fsGroup);
  }
  if (isOwned(file, fsGroup)) return;
  await platform.files.chown(file.path, -1, fsGroup);
  await platform.files.chmod(file.path, (file.stats.mode & 0o7777) | bitsFor(file));
}

function isOwned(file: PinnedFile, fsGroup: number): boolean {
  return file.stats.gid === fsGroup && (file.stats.mode & bitsFor(file)) === bitsFor(file);
}

function bitsFor({ stats }: PinnedFile): number {
  return stats.isDirectory() ? directoryBits : fileBits;
}
