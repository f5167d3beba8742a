// The statistics of a local-path volume. A pool's own size says nothing, because it grows and shrinks with its disk.
import { dirname } from "node:path";
import type { PersistentVolume } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { directoryUsage } from "./disk-usage.ts";
import type { VolumeUsage } from "./volume-plugin.ts";
import { limitBytesOf, type VolumePools } from "./volume-pools.ts";

export async function localPathUsage(
  platform: Platform,
  pools: VolumePools | undefined,
  { path, volume }: { readonly path: string; readonly volume: PersistentVolume },
): Promise<VolumeUsage> {
  const { space, quotas } = pools?.get(dirname(path)) ?? {};
  if (space === undefined || (await pools?.homeOf(path))?.kind !== "pooled") return directoryUsage(platform, path);
  const { inodesMaxOf, spareBytesOf } = await import("@triarch/volumes");
  const [spareBytes, limitBytes] = [spareBytesOf(space), limitBytesOf(volume)];
  if (quotas === undefined || limitBytes === undefined)
    return { ...(await directoryUsage(platform, path)), capacityBytes: space.diskBytes, availableBytes: spareBytes };
  const { usedBytes, inodesUsed } = await quotas.use(`${path}/`);
  const inodes = inodesMaxOf(limitBytes);
  const availableBytes = Math.max(0, Math.min(limitBytes - usedBytes, spareBytes));
  const inodesFree = Math.max(0, inodes - inodesUsed);
  return { capacityBytes: limitBytes, availableBytes, usedBytes, inodes, inodesFree, inodesUsed };
}
