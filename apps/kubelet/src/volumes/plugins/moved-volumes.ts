// A move brings a volume's object, and the operator copies its files. An empty directory at its path, such as the mount
// point of a disk that is not mounted, must not pass for them. Once the files were seen, the application may delete them.
import { dirname } from "node:path";
import { expectsFilesAnnotation } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { ConfigError } from "../../containers/config-source.ts";
import { exists } from "../existence.ts";
import type { NodeDirectories } from "../node-directories.ts";
import type { VolumePlugin } from "../volume-plugin.ts";

export function awaitingMovedFiles(
  platform: Platform,
  directories: NodeDirectories,
  plugin: VolumePlugin,
): VolumePlugin {
  return {
    ...plugin,
    async setUp(request) {
      const volume = await plugin.setUp(request);
      const { name = "", uid = "", annotations } = request.persistentVolume?.metadata ?? {};
      if (annotations?.[expectsFilesAnnotation] === undefined) return volume;
      const record = directories.arrivedVolume(uid);
      if (await exists(platform, record)) return volume;
      if (await request.isolate(volume.path, (isolated) => isBlank(isolated, volume.path))) {
        throw new ConfigError(
          `${volume.path} is empty; copy the old cluster's files there, or if it had none, run \`kubectl annotate pv ${name} ${expectsFilesAnnotation}-\``,
        );
      }
      await platform.files.mkdir(dirname(record), { recursive: true });
      await platform.files.writeFile(record, "");
      return volume;
    },
  };
}

/** A new ext4 file system is not empty. */
async function isBlank({ files }: Platform, path: string): Promise<boolean> {
  return (await files.stat(path)).isDirectory() && (await files.readdir(path)).every((name) => name === "lost+found");
}
