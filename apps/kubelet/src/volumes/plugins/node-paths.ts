// Volumes that are a path of the node: hostPath, local and local-path.
import { join, normalize } from "node:path";
import { isLocalPathVolume, type HostPathVolumeSource, type Pod } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { ConfigError } from "../../containers/config-source.ts";
import { fileSystemUsage } from "../disk-usage.ts";
import { requireResponse } from "../existence.ts";
import { applyFsGroup } from "../fs-group.ts";
import type { LocalVolumes } from "../local-volumes.ts";
import type { PluginDirectory } from "../plugin-directory.ts";
import { isBlock, isReadOnlyClaim, type VolumePlugin, type VolumeSpec } from "../volume-plugin.ts";

/** It must come before the other two, because its PersistentVolumes have `local`, or up to release 0.3 `hostPath`. */
export function localPathPlugin(localVolumes: LocalVolumes): VolumePlugin {
  return {
    name: "triarch.dev/local-path",
    supports: ({ persistentVolume }) => persistentVolume !== undefined && isLocalPathVolume(persistentVolume),
    async setUp(request) {
      const { pod, persistentVolume = {}, isShared, signal, isolate } = request;
      requirePlainDirectory(request);
      const path = await localVolumes.require(persistentVolume, signal);
      const readOnly = isReadOnlyClaim(request);
      // Neither a restart of the node nor a second pod with the same group changes the modes that a database has set.
      const policy = isShared ? { fsGroupChangePolicy: "OnRootMismatch" } : {};
      if (readOnly || pod.spec?.securityContext?.fsGroup === undefined) return { path, readOnly };
      const own = async (isolated: Platform): Promise<void> => {
        if (!hasRun(pod) || (await isEmpty(isolated, path)))
          await applyFsGroup(isolated, path, { ...pod.spec?.securityContext, ...policy });
      };
      await isolate(path, own, { task: "fsGroup" });
      return { path, readOnly };
    },
    measure: ({ persistentVolume = {} }, { path }) => localVolumes.usage(persistentVolume, path),
  };
}

/** As in Kubernetes, fsGroup applies whenever the volume is set up while no other pod has it. */
export function localPlugin(platform: Platform): VolumePlugin {
  return {
    name: "kubernetes.io/local-volume",
    supports: ({ persistentVolume }) => persistentVolume?.spec?.local !== undefined,
    async setUp(request) {
      const { path = "" } = request.persistentVolume?.spec?.local ?? {};
      const readOnly = isReadOnlyClaim(request);
      if (isBlock(request)) {
        await request.isolate(path, (isolated) => prepareHostPath(isolated, { path, type: "BlockDevice" }));
        return { path, readOnly, isDevice: true };
      }
      requirePlainDirectory(request);
      await request.isolate(path, (isolated) => prepareHostPath(isolated, { path, type: "Directory" }));
      const own = (isolated: Platform) => applyFsGroup(isolated, path, request.pod.spec?.securityContext);
      if (!readOnly && !request.isShared) await request.isolate(path, own, { task: "fsGroup" });
      return { path, readOnly };
    },
    measure: async (_spec, { path, isDevice }) => (isDevice === true ? undefined : fileSystemUsage(platform, path)),
  };
}

/**
 * As in Kubernetes, fsGroup does not apply, and there are no statistics.
 * @param privateLogDir what a worker that shares its machine has instead of /var/log
 */
export function hostPathPlugin(pluginDirectory: PluginDirectory, privateLogDir?: string): VolumePlugin {
  const sourceOf = ({ volume, persistentVolume }: VolumeSpec) => volume.hostPath ?? persistentVolume?.spec?.hostPath;
  return {
    name: "kubernetes.io/host-path",
    supports: (spec) => sourceOf(spec) !== undefined,
    async setUp(request) {
      requirePlainDirectory(request);
      const { path: given = "", type = "" } = sourceOf(request) ?? {};
      const path = logPathOnNode(given, privateLogDir) ?? (await pluginDirectory.hostPath(given));
      await request.isolate(path, (isolated) => prepareHostPath(isolated, { path, type }));
      return { path, readOnly: isReadOnlyClaim(request) };
    },
  };
}

/** Undefined for a path that log shippers do not mount. */
function logPathOnNode(path: string, privateLogDir: string | undefined): string | undefined {
  const match = /^\/var\/log(\/?|\/(?:pods|containers)(?:\/.*)?)$/.exec(normalize(path));
  return match === null || privateLogDir === undefined ? undefined : join(privateLogDir, match[1] ?? "");
}

function requirePlainDirectory(spec: VolumeSpec): void {
  const { metadata, spec: { mountOptions = [] } = {} } = spec.persistentVolume ?? {};
  if (isBlock(spec) || mountOptions.length > 0) {
    throw new ConfigError(`PersistentVolume "${metadata?.name}": a directory has no volumeMode Block or mountOptions`);
  }
}

/** A directory without subdirectories has two links, so a large volume is rarely listed. */
async function isEmpty({ files }: Platform, path: string): Promise<boolean> {
  return (await files.stat(path)).nlink <= 2 && (await files.readdir(path)).length === 0;
}

function hasRun({ status }: Pod): boolean {
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  return statuses.some(({ containerID, lastState }) => (containerID ?? lastState?.terminated) !== undefined);
}

/** @throws ConfigError if the path is not of the required type */
async function prepareHostPath(platform: Platform, { path, type = "" }: HostPathVolumeSource): Promise<void> {
  // The attributes may come from a cache while the server hangs.
  await requireResponse(platform, { path });
  const existing = await platform.files.stat(path).catch((error: NodeJS.ErrnoException) => {
    // Without a code, the call was not made.
    if (error.code === undefined) throw error;
    return undefined;
  });
  if (existing === undefined && (type === "" || type === "DirectoryOrCreate")) {
    await platform.files.mkdir(path, { recursive: true, mode: 0o755 });
    return;
  }
  if (existing === undefined && type === "FileOrCreate")
    return platform.files.writeFile(path, "", { flag: "a", mode: 0o644 });
  const fits =
    type === "" ||
    (type.startsWith("Directory") && existing?.isDirectory()) ||
    (type.startsWith("File") && existing?.isFile()) ||
    (type === "Socket" && existing?.isSocket()) ||
    (type === "CharDevice" && existing?.isCharacterDevice()) ||
    (type === "BlockDevice" && existing?.isBlockDevice());
  if (fits !== true) throw new ConfigError(`hostPath type check failed: ${path} is not a ${type}`);
}
