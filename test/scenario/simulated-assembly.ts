// On a machine that has storage, a hollow kubelet also gets the real one's volumes, pools, copies and checkpoints.
import { join } from "node:path";
import { PodCgroups } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { assemble as assembleHollow } from "../../apps/kubelet/src/assemble.ts";
import { directRunner } from "../../apps/kubelet/src/volumes/isolation/isolated-files.ts";
import { LocalVolumes } from "../../apps/kubelet/src/volumes/local-volumes.ts";
import { NodeDirectories } from "../../apps/kubelet/src/volumes/node-directories.ts";
import { ObjectWatches } from "../../apps/kubelet/src/volumes/object-watches.ts";
import { VolumeManager } from "../../apps/kubelet/src/volumes/volume-manager.ts";
import { cgroupRoot, storageOf } from "./simulated-storage.ts";

const memoryFolder = "/run/pod-memory";

/** @public The kubelet calls it. */
export const assemble: typeof assembleHollow = async (platform, options, api) => {
  const parts = await assembleHollow(platform, options, api);
  if (storageOf(platform) === undefined) return parts;
  const { client, nodeName, dataDir, logger, volumeSubfolder: subfolder } = options;
  const folders = subfolder === undefined ? undefined : { subfolder, logger };
  const directories = new NodeDirectories(platform, dataDir, undefined, folders, { logger, thresholdBytesOf: () => 0 });
  await createFolders(platform, directories);
  const localVolumes = new LocalVolumes(platform, { client, nodeName, directories, isHollow: false });
  const context = { ...parts.context, directories, isolatedFiles: directRunner(platform) };
  // It is not started, because that serves only CSI drivers and statistics.
  const volumes = new VolumeManager(platform, {
    ...options,
    ...api,
    ...context,
    client,
    watches: new ObjectWatches(platform, options),
    localVolumes,
    nodeReporter: parts.agent,
  });
  const cgroups = new Freezers({ driver: "cgroupfs", root: cgroupRoot }, { platform });
  return { ...parts, context: { ...context, volumes, cgroups }, deletedVolumes: directories.volumeRoots, localVolumes };
};

/** A link into /run stands for the tmpfs. */
async function createFolders({ files }: Platform, { root, localPath }: NodeDirectories): Promise<void> {
  for (const folder of [join(root, "pods"), localPath, memoryFolder, cgroupRoot])
    await files.mkdir(folder, { recursive: true });
  if (!files.existsSync(join(root, "memory"))) await files.symlink(memoryFolder, join(root, "memory"));
  await files.writeFile(join(cgroupRoot, "cgroup.controllers"), "");
}

/** A simulated cgroup has no limits, and ends with its container. */
class Freezers extends PodCgroups {
  override apply(): Promise<void> {
    return Promise.resolve();
  }

  override remove(): Promise<void> {
    return Promise.resolve();
  }
}
