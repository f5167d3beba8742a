import { join } from "node:path";
import { isCode } from "@triarch/operation";
import type { Platform } from "@triarch/platform";

/** The data directory and its `store/` may be mount points, which are emptied and stay. */
export async function deleteData(platform: Platform, root: string): Promise<void> {
  const { files } = platform;
  const isBusy = await isBusyAfter(files.rm(root, { recursive: true, force: true }));
  if (!isBusy) return;
  for (const name of await files.readdir(root)) {
    const path = join(root, name);
    await (name === "store" ? deleteData(platform, path) : files.rm(path, { recursive: true, force: true }));
  }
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
