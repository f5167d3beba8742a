// Gives a writable volume to the pod's fsGroup. Each plugin decides when.
import { chmod, chown, readdir, realpath } from "node:fs/promises";
import { join } from "node:path";
import type { PodSecurityContext } from "@triarch/apimachinery";
import { pin, type PinnedFile } from "./pinned-path.ts";
import type { FileCallRunner } from "./remote-files.ts";

/** Group read and write; for directories also search and setgid, so that new files inherit the group. */
const fileBits = 0o660;
const directoryBits = 0o2770;

/** With the policy `OnRootMismatch`, a volume whose root is right is left alone. */
export async function applyFsGroup(
  volume: string,
  { fsGroup, fsGroupChangePolicy }: PodSecurityContext = {},
  run: FileCallRunner = (call) => call(),
): Promise<void> {
  if (fsGroup === undefined) return;
  await using root = await run(async () => pin(await realpath(volume)));
  if (fsGroupChangePolicy !== "OnRootMismatch" || !isOwned(root, fsGroup)) await own(root, fsGroup, run);
}

/** Children come first, so an interrupted walk leaves the root mismatched. */
async function own(file: PinnedFile, fsGroup: number, run: FileCallRunner): Promise<void> {
  if (file.stats.isSymbolicLink()) return;
  for (const name of file.stats.isDirectory() ? await run(() => readdir(file.path)) : []) {
    await using child = await run(() => pin(join(file.path, name))).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "ENOENT") throw error;
      return undefined;
    });
    if (child !== undefined) await own(child, fsGroup, run);
  }
  if (isOwned(file, fsGroup)) return;
  await run(() => chown(file.path, -1, fsGroup));
  await run(() => chmod(file.path, (file.stats.mode & 0o7777) | bitsFor(file)));
}

function isOwned(file: PinnedFile, fsGroup: number): boolean {
  return file.stats.gid === fsGroup && (file.stats.mode & bitsFor(file)) === bitsFor(file);
}

function bitsFor({ stats }: PinnedFile): number {
  return stats.isDirectory() ? directoryBits : fileBits;
}
