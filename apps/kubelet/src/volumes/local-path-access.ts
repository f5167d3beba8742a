// Access to the folder of the local-path volumes. The folder, and each directory in it, may be a mount or a link to
// another disk, which can hang on its own. The node examines them periodically, so those that are neither need no helper.
import { homeNameOfLink } from "@triarch/apimachinery";
import { isMountPoint } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { PathRunner } from "./isolation/isolated-files.ts";

/** @param path the folder, something in it, or a path in another root of volume-roots.ts. @throws HungPathError */
export type LocalPathAccess = <T>(path: string, work: (platform: Platform) => Promise<T>) => Promise<T>;

export function localPathAccess(platform: Platform, root: string, isolated: PathRunner): LocalPathAccess {
  return async (path, work) => {
    if (!`${path}/`.startsWith(`${root}/`) || (await leadsElsewhere(platform, root)))
      return isolated.run({ path }, work);
    return path !== root && (await leadsElsewhere(platform, path)) ? isolated.run({ path }, work) : work(platform);
  };
}

async function leadsElsewhere(platform: Platform, path: string): Promise<boolean> {
  if (await isMountPoint(path, { platform })) return true;
  const target = await platform.files.readlink(path).catch(() => undefined);
  // The pool is on the folder's own disk.
  return target !== undefined && homeNameOfLink(target) === undefined;
}
