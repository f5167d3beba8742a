// The kubelet's data directory.
//   pods/UID/           on disk: volumes/NAME, subpaths/CONTAINER/INDEX, messages/CONTAINER.ATTEMPT, etc/, csi/
//   memory/UID/         on a tmpfs: volumes/NAME of Secrets, ConfigMaps and tokens, volumes/credentials.json, and the checkpoint
//   local-path/VOLUME/  persistent volumes; see deleted-volumes.ts for local-path/.deleted/, and local-volumes.ts for .new
//   local-path/.pool*   the pool, into which the directories of new volumes are links; see volume-pools.ts
//   local-path-folders/ links to the volumes that are elsewhere; see volume-roots.ts
//   nfs/UID/NAME        mounted NFS volumes
//   pod-directories/UID an empty record of a directory in /var/lib/kubelet/pods; see pod-directories.ts
//   arrived-volumes/UID an empty record that the files of a moved volume were found; see plugins/moved-volumes.ts
//   kubelet/            sockets and mounts of CSI drivers, unless the node has /var/lib/kubelet; see plugin-directory.ts
//   seccomp/            profiles that the operator provides
// NFS and CSI volumes are mounted outside pods/, so that removing a pod's directory cannot reach their data.
import { join, resolve } from "node:path";
import { confinedNames, isFileName } from "@triarch/base";
import { mountTmpfs, removeMountedTree } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { HungPathError, type PathRunner } from "./isolation/isolated-files.ts";
import { localPathAccess, type LocalPathAccess } from "./local-path-access.ts";
import { removeAllSubPaths } from "./sub-paths.ts";
import { VolumePools, type PoolSettings } from "./volume-pools.ts";
import { VolumeRoots, type FolderOptions } from "./volume-roots.ts";

export class NodeDirectories {
  readonly #platform: Platform;
  readonly root: string;
  readonly localPath: string;
  readonly onLocalPath: LocalPathAccess;
  readonly volumeRoots: VolumeRoots;
  /** Absent on a node that mounts nothing. */
  readonly pools: VolumePools | undefined;
  readonly seccomp: string;
  readonly #disk: string;
  readonly #memory: string;
  readonly #nfs: string;
  readonly #podDirectories: string;

  /** @param isolatedFiles absent on a node that mounts nothing */
  constructor(
    platform: Platform,
    dataDir: string,
    isolatedFiles?: PathRunner,
    folders?: FolderOptions,
    pools?: PoolSettings,
  ) {
    this.#platform = platform;
    this.root = resolve(dataDir);
    this.localPath = join(this.root, "local-path");
    this.onLocalPath =
      isolatedFiles === undefined
        ? (_path, work) => work(platform)
        : localPathAccess(platform, this.localPath, isolatedFiles);
    this.pools = pools && new VolumePools(platform, this.onLocalPath, pools);
    this.volumeRoots = new VolumeRoots(platform, this.localPath, this.onLocalPath, folders, this.pools);
    this.seccomp = join(this.root, "seccomp");
    this.#disk = join(this.root, "pods");
    this.#memory = join(this.root, "memory");
    this.#nfs = join(this.root, "nfs");
    this.#podDirectories = join(this.root, "pod-directories");
  }

  /** Needs root. Idempotent. */
  async create(): Promise<void> {
    const createPrivate = async ({ files }: Platform, directory: string): Promise<void> => {
      await files.mkdir(directory, { recursive: true });
      await files.chmod(directory, 0o700);
    };
    for (const directory of [this.#disk, this.#memory, this.#nfs]) await createPrivate(this.#platform, directory);
    await this.onLocalPath(this.localPath, (platform) => createPrivate(platform, this.localPath)).catch(
      (error: unknown) => {
        // The pods without such a volume must run meanwhile.
        if (!(error instanceof HungPathError)) throw error;
      },
    );
    await this.mountMemory();
  }

  /** @throws PathError unless the PersistentVolume's uid is a single file name */
  arrivedVolume(uid: string): string {
    return confinedNames(this.root, "arrived-volumes", uid);
  }

  /** @returns whether it was not mounted */
  mountMemory(): Promise<boolean> {
    return mountTmpfs(this.#memory, ["mode=0700", "nodev", "nosuid"], { platform: this.#platform });
  }

  /** @throws PathError unless the uid and each part are single file names */
  disk(podUid: string, ...parts: readonly string[]): string {
    return confinedNames(this.#disk, podUid, ...parts);
  }

  /** @throws PathError as `disk` does */
  memory(podUid: string, ...parts: readonly string[]): string {
    return confinedNames(this.#memory, podUid, ...parts);
  }

  /** @throws PathError as `disk` does */
  nfs(podUid: string, ...parts: readonly string[]): string {
    return confinedNames(this.#nfs, podUid, ...parts);
  }

  /** @throws PathError as `disk` does */
  podDirectoryRecord(podUid: string): string {
    return confinedNames(this.#podDirectories, podUid);
  }

  /** Whether the path is in a pod's own directory, on disk or in memory. */
  holdsPodFiles(path: string): boolean {
    return [this.#disk, this.#memory].some((folder) => path.startsWith(`${folder}/`));
  }

  /** The uids of all pods that have files. */
  async pods(): Promise<ReadonlySet<string>> {
    const { files } = this.#platform;
    const optional = [this.#nfs, this.#podDirectories].map((folder) =>
      files.readdir(folder).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== "ENOENT") throw error;
        return [];
      }),
    );
    const listings = await Promise.all([files.readdir(this.#disk), files.readdir(this.#memory), ...optional]);
    return new Set(listings.flat());
  }

  /** Removes the volumes of a pod that will not run again. */
  async removeVolumes(podUid: string): Promise<void> {
    if (!isFileName(podUid)) return;
    await removeAllSubPaths(this.#platform, this.disk(podUid, "subpaths"));
    await removeMountedTree(this.disk(podUid, "volumes"), { platform: this.#platform });
    await removeMountedTree(this.memory(podUid, "volumes"), { platform: this.#platform });
  }

  /** A pod whose uid is not a file name never got files. */
  async removePod(podUid: string): Promise<void> {
    if (!isFileName(podUid)) return;
    await removeMountedTree(this.disk(podUid), { platform: this.#platform });
    await removeMountedTree(this.memory(podUid), { platform: this.#platform });
  }
}
