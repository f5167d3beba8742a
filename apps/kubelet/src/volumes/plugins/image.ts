import { existsSync } from "node:fs";
import { chmod, mkdir, rename } from "node:fs/promises";
import { removeMountedTree } from "@triarch/machine";
import { uidOf } from "../../model/pod-containers.ts";
import type { NodeDirectories } from "../node-directories.ts";
import type { VolumePlugin } from "../volume-plugin.ts";

/** Each pod gets a copy of the image's files. The directory gets its name only when it is complete. */
export function imagePlugin(directories: NodeDirectories): VolumePlugin {
  return {
    name: "kubernetes.io/image",
    supports: ({ volume }) => volume.image !== undefined,
    async setUp({ pod, volume, extractImage }) {
      const path = directories.disk(uidOf(pod), "volumes", volume.name);
      if (!existsSync(path)) {
        const partial = `${path}.partial`;
        await removeMountedTree(partial);
        await mkdir(partial, { recursive: true });
        await chmod(partial, 0o755);
        await extractImage(partial);
        await rename(partial, path);
      }
      return { path, readOnly: true };
    },
  };
}
