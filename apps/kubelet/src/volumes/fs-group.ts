// Gives a writable volume to the pod's fsGroup.
import { chmod, chown, readdir, realpath } from "node:fs/promises";
import { join } from "node:path";
import { pin, type PinnedFile } from "./pinned-path.ts";

/** Group read and write; for directories also search and setgid, so that new files inherit the group. */
const fileBits = 0o660;
const directoryBits = 0o2770;

/** @param policy with `OnRootMismatch`, a volume whose root is right is left alone */
export async function applyFsGroup(volume: string, fsGroup: number, policy: string | undefined): Promise<void> {
  await using root = await pin(await realpath(volume));
  if (policy !== "OnRootMismatch" || !isOwned(root, fsGroup)) await own(root, fsGroup);
}

/** Children come first, so an interrupted walk leaves the root mismatched. */
async function own(file: PinnedFile, fsGroup: number): Promise<void> {
  if (file.stats.isSymbolicLink()) return;
  for (const name of file.stats.isDirectory() ? await readdir(file.path) : []) {
    await using child = await pin(join(file.path, name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "ENOENT") throw error;
      return undefined;
    });
    if (child !== undefined) await own(child, fsGroup);
  }
  if (isOwned(file, fsGroup)) return;
  await chown(file.path, -1, fsGroup);
  await chmod(file.path, (file.stats.mode & 0o7777) | bitsFor(file));
}

function isOwned(file: PinnedFile, fsGroup: number): boolean {
  return file.stats.gid === fsGroup && (file.stats.mode & bitsFor(file)) === bitsFor(file);
}

function bitsFor({ stats }: PinnedFile): number {
  return stats.isDirectory() ? directoryBits : fileBits;
}
