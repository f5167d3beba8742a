// Replaces the files of a volume in one step: a new folder is written, the link `..data` is moved to it, and every name is a
// link through `..data`. A reader sees all old files or all new ones.
import {
  chmod,
  chown,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  readlink,
  rename,
  rm,
  symlink,
  writeFile,
} from "node:fs/promises";
import { join } from "node:path";
import { confinedNames, confinedPath, equalBytes } from "@triarch/base";
import { volumeLayout, type VolumeLayout } from "./volume-layout.ts";
import type { VolumeFile } from "./projected-files.ts";

const dataLink = "..data";

/**
 * @param fsGroup group that owns the files and may read them
 * @throws ConfigError on an invalid path, before anything is written
 */
export async function writeVolumeFiles(folder: string, given: readonly VolumeFile[], fsGroup?: number): Promise<void> {
  const layout = volumeLayout(given);
  const { files } = layout;
  await mkdir(folder, { recursive: true });
  const current = await readlink(join(folder, dataLink)).catch(() => undefined);
  const before = current === undefined ? undefined : confinedNames(folder, current);
  if (before !== undefined && (await sameFiles(before, files))) return;
  await share(folder, 0o777, fsGroup);
  const fresh = await mkdtemp(join(folder, "..new-"));
  try {
    await fill(fresh, layout, fsGroup);
  } catch (error) {
    // Every retry would otherwise leave another copy in memory.
    await rm(fresh, { recursive: true, force: true });
    throw error;
  }
  const link = join(folder, "..data-new");
  await rm(link, { force: true });
  await symlink(fresh.slice(folder.length + 1), link);
  await rename(link, join(folder, dataLink));
  const names = new Set(files.map(({ path }) => path.split("/")[0] ?? ""));
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    // Anything that is not a link is the mount point of another volume.
    const isOutdated = !names.delete(entry.name) && entry.isSymbolicLink() && entry.name !== dataLink;
    if (isOutdated) await rm(join(folder, entry.name));
  }
  for (const name of names) await symlink(join(dataLink, name), confinedNames(folder, name));
  if (before !== undefined) await rm(before, { recursive: true, force: true });
}

async function fill(root: string, { directories, files }: VolumeLayout, fsGroup: number | undefined): Promise<void> {
  await share(root, 0o755, fsGroup);
  for (const path of directories) {
    const directory = confinedPath(root, path);
    await mkdir(directory);
    await share(directory, 0o755, fsGroup);
  }
  for (const { path, content, mode, uid } of files) {
    const file = confinedPath(root, path);
    await writeFile(file, content);
    if ((uid ?? fsGroup) !== undefined) await chown(file, uid ?? -1, fsGroup ?? -1);
    await chmod(file, fsGroup === undefined ? mode : mode | 0o440);
  }
}

async function share(directory: string, mode: number, fsGroup: number | undefined): Promise<void> {
  if (fsGroup !== undefined) await chown(directory, -1, fsGroup);
  await chmod(directory, fsGroup === undefined ? mode : mode | 0o2000);
}

async function sameFiles(folder: string, files: readonly VolumeFile[]): Promise<boolean> {
  const present = (await readdir(folder, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile());
  if (present.length !== files.length) return false;
  for (const { path, content } of files) {
    const bytes = await readFile(confinedPath(folder, path)).catch(() => undefined);
    if (bytes === undefined || !equalBytes(bytes, content)) return false;
  }
  return true;
}
