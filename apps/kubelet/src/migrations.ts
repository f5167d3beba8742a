// The volumes that an earlier release set up for a pod that still runs.
import type { Platform } from "@triarch/platform";
import { isListed } from "./volumes/existence.ts";
import type { VolumePath } from "./volumes/volume-plugin.ts";

/**
 * 0.1.0 put every volume on disk, also those that belong in memory. One that containers may have mounted stays there until
 * the pod's next sandbox.
 */
export async function adoptVolumeOnDisk(
  platform: Platform,
  { path, readOnly, inUse }: Pick<VolumePath, "path" | "readOnly"> & { readonly inUse: boolean },
): Promise<VolumePath | undefined> {
  return inUse && (await isListed(platform, path)) ? { path, readOnly, legacy: true } : undefined;
}
