// Each pod's directory in /var/lib/kubelet/pods, where backup agents such as Velero's find its volumes:
//   UID/volumes/kubernetes.io~empty-dir/NAME
//   UID/volumes/kubernetes.io~local-volume/NAME      NAME is the PersistentVolume's, if there is one
//   UID/volumes/kubernetes.io~nfs/NAME
// These are bind mounts that no container of the pod depends on. CSI drivers publish their volumes beside them.
//
// Invariants:
// I1. Nothing here is removed recursively, so no failure or interruption can delete a volume's file.
// I2. While a pod has a directory, the data directory has its record, so a later kubelet or `triarch down` finds it.
import { dirname, join } from "node:path";
import { confinedNames, isFileName } from "@triarch/base";
import { bindMount, isMountPoint, unmountBelow } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { uidOf } from "../model/pod-containers.ts";
import type { PathRunner } from "./isolation/isolated-files.ts";
import type { NodeDirectories } from "./node-directories.ts";
import type { PluginDirectory } from "./plugin-directory.ts";
import type { VolumePath, VolumeSpec } from "./volume-plugin.ts";

/** By the name of the plugin that serves a volume. */
const folders: ReadonlyMap<string, string> = new Map([
  ["kubernetes.io/empty-dir", "kubernetes.io~empty-dir"],
  ["kubernetes.io/local-volume", "kubernetes.io~local-volume"],
  ["triarch.dev/local-path", "kubernetes.io~local-volume"],
  ["kubernetes.io/nfs", "kubernetes.io~nfs"],
]);

export class PodDirectories {
  readonly #platform: Platform;
  readonly #directories: NodeDirectories;
  readonly #pluginDirectory: PluginDirectory;
  readonly #isolatedFiles: PathRunner;

  constructor(
    platform: Platform,
    directories: NodeDirectories,
    pluginDirectory: PluginDirectory,
    isolatedFiles: PathRunner,
  ) {
    this.#platform = platform;
    this.#directories = directories;
    this.#pluginDirectory = pluginDirectory;
    this.#isolatedFiles = isolatedFiles;
  }

  /** Idempotent. @throws PathError unless the uid is a file name */
  async create(podUid: string): Promise<void> {
    const { files } = this.#platform;
    await files.mkdir(this.#directories.podDirectoryRecord(podUid), { recursive: true }); // I2
    await files.mkdir(this.#volumesOf(podUid), { recursive: true, mode: 0o750 });
  }

  /** Binds a ready volume into the pod's directory, if it is of a kind that belongs there. Idempotent. */
  async expose(pluginName: string, { pod, volume, persistentVolume }: VolumeSpec, source: VolumePath): Promise<void> {
    const platform = this.#platform;
    const folder = folders.get(pluginName);
    if (folder === undefined || source.isDevice === true) return;
    const target = confinedNames(this.#volumesOf(uidOf(pod)), folder, persistentVolume?.metadata?.name ?? volume.name);
    // Sharing the directory later would cover this mount with a copy, and it could then not be unmounted.
    await this.#pluginDirectory.share();
    const use = { path: source.path, namespace: pod.metadata?.namespace };
    if (await isMountPoint(target, { platform })) {
      if (source.remote !== undefined) return;
      const isCurrent = await this.#isolatedFiles.run(use, (isolated) => keepIfCurrent(isolated, source.path, target));
      if (isCurrent) return;
    }
    await platform.files.mkdir(target, { recursive: true, mode: 0o750 });
    try {
      await this.#isolatedFiles.run(use, (isolated) => bindMount(source.path, target, { platform: isolated }));
    } catch (error) {
      // An agent would back up the empty mount point, and report success.
      await platform.files.rmdir(target).catch(() => undefined);
      throw error;
    }
  }

  /** Undoes `expose` for all volumes of a pod. Idempotent. @throws Error if one is still mounted */
  async withdraw(podUid: string): Promise<void> {
    if (!isFileName(podUid)) return;
    const exposing = new Set(folders.values());
    for (const name of await this.#namesIn(this.#volumesOf(podUid))) {
      if (!exposing.has(name)) continue;
      const folder = join(this.#volumesOf(podUid), name);
      await unmountBelow(folder, { platform: this.#platform });
      for (const volume of await this.#namesIn(folder)) await this.#removeIfEmpty(join(folder, volume));
      await this.#removeIfEmpty(folder);
    }
  }

  /** For a pod whose volumes are torn down. Files that another program has put there stay. */
  async remove(podUid: string): Promise<void> {
    if (!isFileName(podUid)) return;
    await this.withdraw(podUid);
    await this.#removeIfEmpty(this.#volumesOf(podUid));
    await this.#removeIfEmpty(dirname(this.#volumesOf(podUid)));
    await this.#removeIfEmpty(this.#directories.podDirectoryRecord(podUid)); // I2
  }

  #volumesOf(podUid: string): string {
    return confinedNames(this.#pluginDirectory.pods, podUid, "volumes");
  }

  async #namesIn(folder: string): Promise<readonly string[]> {
    return (await this.#platform.files.readdir(folder).catch(ignoring("ENOENT", "ENOTDIR"))) ?? [];
  }

  /** I1 */
  async #removeIfEmpty(folder: string): Promise<void> {
    await this.#platform.files.rmdir(folder).catch(ignoring("ENOENT", "ENOTEMPTY", "ENOTDIR", "EROFS"));
  }
}

/** Unmounts the target unless it is the source directory. @returns whether it is */
async function keepIfCurrent(platform: Platform, source: string, target: string): Promise<boolean> {
  const [first, second] = [await platform.files.stat(source), await platform.files.stat(target)];
  if (first.dev === second.dev && first.ino === second.ino) return true;
  await unmountBelow(target, { platform });
  return false;
}

function ignoring(...codes: readonly string[]): (error: NodeJS.ErrnoException) => undefined {
  return (error) => {
    if (!codes.includes(error.code ?? "")) throw error;
  };
}
