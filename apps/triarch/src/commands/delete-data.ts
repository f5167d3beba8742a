import { join } from "node:path";
import { isCode } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

/** The folders whose data stays. */
interface Kept {
  readonly linked: readonly string[];
  readonly mounted: readonly string[];
}

/**
 * A data directory that is a link or a mount point is emptied and stays, and so does a mount point at `store/`. Any other
 * mount point or link inside it is not entered, because it may hold other data too, such as every server's backups.
 */
export async function deleteData({ files }: Pick<Platform, "files">, root: string): Promise<Kept> {
  const links = (await files.readdir(root, { withFileTypes: true })).filter((entry) => entry.isSymbolicLink());
  // A dangling link has none.
  const targets = await Promise.all(links.map(({ name }) => files.realpath(join(root, name)).catch(() => [])));
  const mounted: string[] = [];

  async function remove(path: string): Promise<void> {
    if (!(await isBusyAfter(files.rm(path, { recursive: true, force: true })))) return;
    const isOwn = path === root || path === join(root, "store");
    if (!isOwn && (await isMountPoint(files, path))) mounted.push(path);
    else await empty(path);
  }

  async function empty(folder: string): Promise<void> {
    for (const name of await files.readdir(folder)) await remove(join(folder, name));
  }

  await ((await files.lstat(root)).isSymbolicLink() ? empty(root) : remove(root));
  return { linked: targets.flat().filter((target) => files.existsSync(target)), mounted };
}

/** For a path that could not be removed: it is a mounted folder or file, or else it contains one. */
function isMountPoint(files: Platform["files"], path: string): Promise<boolean> {
  return files.rmdir(path).then(
    () => false,
    (error: unknown) => isCode(error, "EBUSY") || isCode(error, "ENOTDIR"),
  );
}

async function isBusyAfter(removal: Promise<void>): Promise<boolean> {
  try {
    await removal;
    return false;
  } catch (error) {
    if (isCode(error, "EBUSY")) return true;
    throw error;
  }
}
