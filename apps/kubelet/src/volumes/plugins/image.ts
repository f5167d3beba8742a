import { removeMountedTree } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { uidOf } from "../../model/pod-containers.ts";
import { isListed } from "../existence.ts";
import type { NodeDirectories } from "../node-directories.ts";
import type { VolumePlugin } from "../volume-plugin.ts";

/** Each pod gets a copy of the image's files. The directory gets its name only when it is complete. */
export function imagePlugin(platform: Platform, directories: NodeDirectories): VolumePlugin {
  return {
    name: "kubernetes.io/image",
    supports: ({ volume }) => volume.image !== undefined,
    async setUp({ pod, volume, extractImage }) {
      const path = directories.disk(uidOf(pod), "volumes", volume.name);
      if (!(await isListed(platform, path))) {
        const partial = `${path}.partial`;
        await removeMountedTree(partial, { platform });
        await platform.files.mkdir(partial, { recursive: true });
        await platform.files.chmod(partial, 0o755);
        await extractImage(partial);
        await platform.files.rename(partial, path);
      }
      return { path, readOnly: true };
    },
  };
}
