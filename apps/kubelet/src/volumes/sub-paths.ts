// The bind mounts of subPaths, in `pods/UID/subpaths/CONTAINER/INDEX`.
import { dirname, join } from "node:path";
import { ignoreMissing } from "@triarch/base";
import { bindMount, removeMountedTree, unmountBelow } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { pinInside } from "./pinned-path.ts";

/** The runtime gets a path that no container can change: a bind mount of the file that was validated. */
export async function bindSubPath(platform: Platform, volume: string, subPath: string, target: string): Promise<void> {
  await using pinned = await pinInside(platform, volume, subPath, true);
  await platform.files.mkdir(pinned.stats.isDirectory() ? target : dirname(target), { recursive: true });
  if (!pinned.stats.isDirectory()) await platform.files.writeFile(target, "");
  await bindMount(pinned.path, target, { platform });
}

/**
 * Removes the mount points of one container. A `mount` that was given up can still complete, so an empty one is not
 * removed recursively. @throws Error if one is still mounted
 */
export async function removeSubPaths(platform: Platform, folder: string): Promise<void> {
  const { files } = platform;
  await unmountBelow(folder, { platform });
  const entries = await files.readdir(folder, { withFileTypes: true }).catch(ignoreMissing);
  if (entries === undefined) return;
  for (const entry of entries) {
    const path = join(folder, entry.name);
    await (entry.isDirectory() ? files.rmdir(path) : files.unlink(path)).catch((error: NodeJS.ErrnoException) => {
      // A container has written here after the mount was removed by hand.
      if (error.code !== "ENOTEMPTY") throw error;
      return removeMountedTree(path, { platform });
    });
  }
  await files.rmdir(folder);
}

/** As `removeSubPaths`, for all containers of a pod. */
export async function removeAllSubPaths(platform: Platform, folder: string): Promise<void> {
  const containers = await platform.files.readdir(folder).catch(ignoreMissing);
  if (containers === undefined) return;
  for (const name of containers) await removeSubPaths(platform, join(folder, name));
  await platform.files.rmdir(folder);
}
