import { existsSync } from "node:fs";
import { chmod, mkdir, rename } from "node:fs/promises";
import { amounts, claimNameOf } from "@triarch/apimachinery";
import { mountTmpfs } from "@triarch/machine";
import { podLimit } from "../../containers/container-resources.ts";
import type { NodeFacts } from "../../containers/downward-api.ts";
import { uidOf } from "../../model/pod-containers.ts";
import { applyFsGroup } from "../fs-group.ts";
import type { NodeDirectories } from "../node-directories.ts";
import type { VolumePlugin, VolumeSpec } from "../volume-plugin.ts";

/**
 * fsGroup applies once, to the new and empty volume. An existing one keeps the modes that its pod has set.
 * The plugin comes last, because a static pod's volume without a source is an emptyDir.
 */
export function emptyDirPlugin(directories: NodeDirectories, node: NodeFacts): VolumePlugin {
  return {
    name: "kubernetes.io/empty-dir",
    supports: ({ pod, volume }) => claimNameOf(pod, volume) === undefined,
    async setUp(request) {
      const { pod, volume, inUse } = request;
      const path = directories.disk(uidOf(pod), "volumes", volume.name);
      if (inUse && existsSync(path)) return { path, readOnly: false, legacy: true };
      if (volume.emptyDir?.medium === "Memory") await mountInMemory(request, path, node);
      else if (!existsSync(path)) await createOnDisk(request, path);
      return { path, readOnly: false };
    },
  };
}

async function mountInMemory({ pod, volume }: VolumeSpec, path: string, node: NodeFacts): Promise<void> {
  const { sizeLimit = "0" } = volume.emptyDir ?? {};
  const limits = [amounts({ sizeLimit }).get("sizeLimit"), podLimit(pod, "memory")].map((bytes) => bytes || Infinity);
  const sizeBytes = Math.min(...limits, node.allocatable.memoryBytes);
  const fsGroup = pod.spec?.securityContext?.fsGroup;
  const ownership = fsGroup === undefined ? ["mode=1777"] : ["mode=3777", `gid=${fsGroup}`];
  await mkdir(path, { recursive: true });
  await mountTmpfs(path, [`size=${sizeBytes}`, ...ownership]);
}

/** The directory gets its name only when it has its owner and mode. */
async function createOnDisk({ pod }: VolumeSpec, path: string): Promise<void> {
  const partial = `${path}.partial`;
  await mkdir(partial, { recursive: true });
  await chmod(partial, 0o777);
  await applyFsGroup(partial, pod.spec?.securityContext);
  await rename(partial, path);
}
