// Creates and removes the directories around a driver's mount points. No call here can delete a file of a volume.
import { basename, dirname } from "node:path";
import { isMountPoint } from "@triarch/machine";
import type { Platform } from "@triarch/platform";

/** Directories that several volumes share. */
const keptNames = ["volumes", "csi", "publish", "staging"];
/** From `mount` up to the pod's `volumes`. */
const levelsMax = 3;

/** An existing mount is not touched, because it may hang. */
export async function createMountPoint(platform: Platform, path: string): Promise<void> {
  if (!(await isMountPoint(path, { platform }))) await platform.files.mkdir(path, { recursive: true, mode: 0o750 });
}

/**
 * Removes a released mount point and its empty parents.
 * @returns false if the driver has left files there, which stay
 * @throws Error if something is still mounted
 */
export async function removeMountPoint(platform: Platform, path: string): Promise<boolean> {
  if (await isMountPoint(path, { platform }))
    throw new Error(`the driver reported success, but ${path} is still mounted`);
  const stats = await platform.files.lstat(path).catch(() => undefined);
  // The mount point of a block volume.
  if (stats !== undefined && !stats.isDirectory()) await platform.files.unlink(path);
  else if (!(await removeIfEmpty(platform, path))) return false;
  let parent = dirname(path);
  for (let level = 1; level < levelsMax && !keptNames.includes(basename(parent)); level++) {
    if (!(await removeIfEmpty(platform, parent))) break;
    parent = dirname(parent);
  }
  return true;
}

async function removeIfEmpty(platform: Platform, path: string): Promise<boolean> {
  try {
    await platform.files.rmdir(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOTEMPTY") return false;
    if (code !== "ENOENT") throw error;
  }
  return true;
}
