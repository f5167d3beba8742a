import { amounts, claimNameOf, type Pod } from "@triarch/apimachinery";
import { mountHugePages, mountTmpfs } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { NodeFacts } from "../../containers/downward-api.ts";
import { isHugePageMedium, mediumPageBytes } from "../../containers/huge-pages.ts";
import { podLimit } from "../../containers/pod-limits.ts";
import { adoptVolumeOnDisk } from "../../migrations.ts";
import { uidOf } from "../../model/pod-containers.ts";
import { isListed } from "../existence.ts";
import { applyFsGroup } from "../fs-group.ts";
import type { NodeDirectories } from "../node-directories.ts";
import type { VolumePlugin, VolumeSpec } from "../volume-plugin.ts";

/**
 * fsGroup applies once, to the new and empty volume. An existing one keeps the modes that its pod has set.
 * The plugin comes last, because a static pod's volume without a source is an emptyDir.
 */
export function emptyDirPlugin(platform: Platform, directories: NodeDirectories, node: NodeFacts): VolumePlugin {
  return {
    name: "kubernetes.io/empty-dir",
    supports: ({ pod, volume }) => claimNameOf(pod, volume) === undefined,
    async setUp(request) {
      const { pod, volume, inUse } = request;
      const path = directories.disk(uidOf(pod), "volumes", volume.name);
      const adopted = await adoptVolumeOnDisk(platform, { path, readOnly: false, inUse });
      if (adopted !== undefined) return adopted;
      if (volume.emptyDir?.medium === "Memory") await mountInMemory(platform, request, path, node);
      else if (isHugePageMedium(volume.emptyDir?.medium)) await mountOnHugePages(platform, request, path);
      else if (!(await isListed(platform, path))) await createOnDisk(platform, request, path);
      return { path, readOnly: false };
    },
  };
}

async function mountInMemory(
  platform: Platform,
  { pod, volume }: VolumeSpec,
  path: string,
  node: NodeFacts,
): Promise<void> {
  const { sizeLimit = "0" } = volume.emptyDir ?? {};
  const limits = [amounts({ sizeLimit }).get("sizeLimit"), podLimit(pod, "memory")].map((bytes) => bytes || Infinity);
  const sizeBytes = Math.min(...limits, node.allocatable.memoryBytes);
  await platform.files.mkdir(path, { recursive: true });
  await mountTmpfs(path, [`size=${sizeBytes}`, ...ownership(pod)], { platform });
}

async function mountOnHugePages(platform: Platform, { pod, volume }: VolumeSpec, path: string): Promise<void> {
  const { medium = "", sizeLimit = "0" } = volume.emptyDir ?? {};
  const pageBytes = mediumPageBytes(pod, medium);
  const sizeBytes = amounts({ sizeLimit }).get("sizeLimit") ?? 0;
  const size = sizeBytes > 0 ? [`size=${sizeBytes}`] : [];
  await platform.files.mkdir(path, { recursive: true });
  await mountHugePages(path, [`pagesize=${pageBytes}`, ...size, ...ownership(pod)], { platform });
}

function ownership({ spec }: Pod): string[] {
  const fsGroup = spec?.securityContext?.fsGroup;
  return fsGroup === undefined ? ["mode=1777"] : ["mode=3777", `gid=${fsGroup}`];
}

/** The directory gets its name only when it has its owner and mode. */
async function createOnDisk(platform: Platform, { pod }: VolumeSpec, path: string): Promise<void> {
  const partial = `${path}.partial`;
  await platform.files.mkdir(partial, { recursive: true });
  await platform.files.chmod(partial, 0o777);
  await applyFsGroup(platform, partial, pod.spec?.securityContext);
  await platform.files.rename(partial, path);
}
