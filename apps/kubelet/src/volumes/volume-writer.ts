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
import { dirname, join } from "node:path";
import { equalBytes } from "@triarch/base";
import { ConfigError } from "../containers/config-source.ts";
import type { VolumeFile } from "./projected-files.ts";

const dataLink = "..data";

/**
 * @param fsGroup group that owns the files and may read them
 * @throws ConfigError on a path that leaves the volume
 */
export async function writeVolumeFiles(folder: string, files: readonly VolumeFile[], fsGroup?: number): Promise<void> {
  for (const { path } of files) {
    if (path === "" || path.startsWith("/") || path.startsWith("..") || path.split("/").includes("..")) {
      throw new ConfigError(`file path "${path}" leaves the volume`);
    }
  }
  await mkdir(folder, { recursive: true });
  const before = await readlink(join(folder, dataLink)).catch(() => undefined);
  if (before !== undefined && (await sameFiles(join(folder, before), files))) return;
  const fresh = await mkdtemp(join(folder, "..new-"));
  const share = async (directory: string, mode: number): Promise<void> => {
    if (fsGroup !== undefined) await chown(directory, -1, fsGroup);
    await chmod(directory, fsGroup === undefined ? mode : mode | 0o2000);
  };
  await share(folder, 0o777);
  await share(fresh, 0o755);
  for (const { path, content, mode, uid } of files) {
    const file = join(fresh, path);
    await mkdir(dirname(file), { recursive: true });
    for (let parent = dirname(file); parent !== fresh; parent = dirname(parent)) await share(parent, 0o755);
    await writeFile(file, content);
    if ((uid ?? fsGroup) !== undefined) await chown(file, uid ?? -1, fsGroup ?? -1);
    await chmod(file, fsGroup === undefined ? mode : mode | 0o440);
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
  for (const name of names) await symlink(join(dataLink, name), join(folder, name));
  if (before !== undefined) await rm(join(folder, before), { recursive: true, force: true });
}

async function sameFiles(folder: string, files: readonly VolumeFile[]): Promise<boolean> {
  const present = (await readdir(folder, { recursive: true, withFileTypes: true })).filter((one) => one.isFile());
  if (present.length !== files.length) return false;
  for (const { path, content } of files) {
    const bytes = await readFile(join(folder, path)).catch(() => undefined);
    if (bytes === undefined || !equalBytes(bytes, content)) return false;
  }
  return true;
}
