// Measures volumes in child processes, so that a file system that hangs holds none of the kubelet's threads.
import { runCommand, tryCommand } from "@triarch/machine/internal";
import type { Platform } from "@triarch/platform";
import type { VolumeUsage } from "./volume-plugin.ts";

/** The figures of the file system that holds the path. */
export async function fileSystemUsage(platform: Platform, path: string): Promise<VolumeUsage> {
  const figures = (await runCommand("stat", ["-f", "-c", "%S %b %f %a %c %d", "--", path], { platform }))
    .split(" ")
    .map(Number);
  const [blockBytes = 0, blocks = 0, freeBlocks = 0, availableBlocks = 0, inodes = 0, inodesFree = 0] = figures;
  return {
    capacityBytes: blocks * blockBytes,
    availableBytes: availableBlocks * blockBytes,
    usedBytes: (blocks - freeBlocks) * blockBytes,
    inodes,
    inodesFree,
    inodesUsed: inodes - inodesFree,
  };
}

/** What the directory's own files use, with the size and the free space of the file system that it shares. */
export async function directoryUsage(platform: Platform, path: string): Promise<VolumeUsage> {
  const total = async (unit: string): Promise<number | undefined> => {
    // du exits with an error if a file vanishes, and still prints the total.
    const { stdout } = await tryCommand("du", ["-sx", unit, "--", path], { platform });
    return stdout === "" ? undefined : parseInt(stdout, 10);
  };
  return {
    ...(await fileSystemUsage(platform, path)),
    usedBytes: await total("-B1"),
    inodesUsed: await total("--inodes"),
  };
}
