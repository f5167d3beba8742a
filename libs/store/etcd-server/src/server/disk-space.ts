// Reads a file system's free space, and holds a member's start until there is enough to write the log.
import { perPlatform, type Platform } from "@triarch/platform";
import type { MemberOptions } from "../start-store.ts";
import { diskFullMessage, hasWorkingSpace, type DiskSpace } from "./disk-health.ts";
import { sweepIntervalMs } from "./limits.ts";

const fileSystemTypes = { ext4: 0xef53, tmpfs: 0x01021994 };
/** ext4 counts these blocks as free, and gives them to nobody. Source: `ext4_set_resv_clusters`. */
const ext4HiddenBlocks = (blocks: number): number => Math.min(4096, Math.ceil(blocks / 50));

/** Measures the space that a member can count on. */
export type SpaceGauge = (options: { readonly isStarting: boolean }) => Promise<DiskSpace>;

/**
 * The free space includes what ext4 reserves for root, if this process may use that. A pod's root may use it too, and
 * until that part is free again, no release of space would show in the figure for other users.
 */
export async function readWritableSpace(
  platform: Platform,
  path: string,
): Promise<DiskSpace & { readonly isMemory: boolean }> {
  const { type, bavail, bfree, blocks, bsize } = await platform.files.statfs(path);
  const rootBlocks = type === fileSystemTypes.ext4 && privilege(platform).isRoot ? bfree - ext4HiddenBlocks(blocks) : 0;
  const freeBytes = Math.max(bavail, rootBlocks) * bsize;
  return { freeBytes, diskBytes: blocks * bsize, isMemory: type === fileSystemTypes.tmpfs };
}

/** The root of a user namespace, as in an unprivileged container, is not the machine's. */
const privilege = perPlatform(({ process, files }) => {
  const map = "/proc/self/uid_map";
  const isMapped = files.existsSync(map) && !/^\s*0\s+0\s/.test(files.readFileSync(map, "utf8"));
  return { isRoot: process.getuid?.() === 0 && !isMapped };
});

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
  gauge: SpaceGauge,
): Promise<void> {
  for (let reported = false; ; reported = true) {
    // A directory that is missing or unreadable is created or reported when the store opens.
    const space = await gauge({ isStarting: true }).catch(() => undefined);
    if (space === undefined || hasWorkingSpace(space)) return;
    if (!reported) {
      logger.error({ dataDir, ...space }, "disk full; the member starts when space is freed");
      onWaiting?.(diskFullMessage(space));
    }
    await platform.timers.sleep(sweepIntervalMs, { signal });
  }
}
