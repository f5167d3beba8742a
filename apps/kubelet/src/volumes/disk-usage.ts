// Measures volumes in child processes, so that a file system that hangs holds none of the kubelet's threads.
import { basename, dirname } from "node:path";
import { mountsBelow, readCommand, tryCommand } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { VolumeUsage } from "./volume-plugin.ts";

/** The figures of the file system that holds the path. */
export async function fileSystemUsage(platform: Platform, path: string): Promise<VolumeUsage> {
  const figures = (await readCommand("stat", ["-f", "-c", "%S %b %f %a %c %d", "--", path], { platform }))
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

/** What an emptyDir takes on the node's disk. A file system that its pod has mounted there is not touched. */
export async function emptyDirBytes(platform: Platform, path: string): Promise<number> {
  const parent = dirname(path);
  const hasMounts = (await mountsBelow(parent, { platform })).some((mount) =>
    `${mount}/`.includes(`/${basename(path)}/`),
  );
  // Even `du -x` examines each mount point. A bind that is not recursive covers them.
  const script = 'mount --bind "$1" "$1" && exec du -skx "$2"';
  const covered = ["--mount", "--propagation", "private", "sh", "-c", script, "sh", parent, path];
  // du exits with an error if a file vanishes, and still prints the total.
  const { stdout } = await (hasMounts
    ? tryCommand("unshare", covered, { platform })
    : tryCommand("du", ["-skx", path], { platform }));
  return (parseInt(stdout, 10) || 0) * 1024;
}

/** What the directory's own files use, with the size and the free space of the file system that it shares. */
export async function directoryUsage(platform: Platform, path: string): Promise<VolumeUsage> {
  return {
    ...(await fileSystemUsage(platform, path)),
    usedBytes: await directoryTotal(platform, path, "bytes"),
    inodesUsed: await directoryTotal(platform, path, "inodes"),
  };
}

/** @returns undefined if the directory is missing, or the time runs out */
export async function directoryTotal(
  platform: Platform,
  path: string,
  unit: "bytes" | "inodes",
  timeoutMs = 60_000,
): Promise<number | undefined> {
  // With the slash, a link to the directory is followed.
  const args = ["-sx", unit === "bytes" ? "-B1" : "--inodes", "--", `${path}/`];
  // du exits with an error if a file vanishes, and still prints the total.
  const { stdout } = await tryCommand("du", args, { platform, timeoutMs });
  return stdout === "" ? undefined : parseInt(stdout, 10);
}
