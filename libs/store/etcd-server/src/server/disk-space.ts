// Reads a file system's free space, and holds a member's start until there is enough to write the log.
import type { Platform } from "@triarch/platform";
import type { MemberOptions } from "../start-store.ts";
import { diskFullMessage, headroomBytes, type DiskSpace } from "./disk-health.ts";
import { sweepIntervalMs } from "./limits.ts";

export async function readDiskSpace(platform: Platform, path: string): Promise<DiskSpace> {
  const { bavail, blocks, bsize } = await platform.files.statfs(path);
  return { freeBytes: bavail * bsize, diskBytes: blocks * bsize };
}

/**
 * A member exits when a write fails. Restarted on a full disk it would fail again, so it waits here until a quarter of
 * the headroom is free: enough to serve reads and deletes.
 */
export async function waitForDiskSpace(
  platform: Platform,
  { dataDir, logger, onWaiting, signal }: MemberOptions,
): Promise<void> {
  for (let reported = false; ; reported = true) {
    // A directory that is missing or unreadable is created or reported when the store opens.
    const space = await readDiskSpace(platform, dataDir).catch(() => undefined);
    if (space === undefined || space.freeBytes >= headroomBytes(space) / 4) return;
    if (!reported) {
      logger.error({ dataDir, ...space }, "disk full; the member starts when space is freed");
      onWaiting?.(diskFullMessage(space));
    }
    await platform.timers.sleep(sweepIntervalMs, { signal });
  }
}
