// The roots of this node's local-path volumes: the one in the data directory, and a private subfolder of each folder that a
// volume names; see volume-folder.ts in @triarch/apimachinery. Each has its own deleted volumes, on the same disk.
// A folder is never created, because its absence may be a disk that is not mounted.
import { hash } from "node:crypto";
import { basename, dirname, join } from "node:path";
import { folderOfVolume, isVolumeFolder, volumeFolder, type PersistentVolume } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { ConfigError } from "../containers/config-source.ts";
import { DeletedVolumes } from "./deleted-volumes.ts";
import { exists } from "./existence.ts";
import type { LocalPathAccess } from "./local-path-access.ts";
import type { VolumePools } from "./volume-pools.ts";

export interface FolderOptions {
  readonly subfolder: string;
  readonly logger: Logger;
}

export class VolumeRoots {
  readonly #platform: Platform;
  readonly #ownRoot: string;
  readonly #access: LocalPathAccess;
  readonly #folders: FolderOptions | undefined;
  readonly #pools: VolumePools | undefined;
  /** Deleted volumes are found through these links after the last PersistentVolume of a folder is gone. */
  readonly #links: string;

  constructor(
    platform: Platform,
    ownRoot: string,
    access: LocalPathAccess,
    folders?: FolderOptions,
    pools?: VolumePools,
  ) {
    this.#pools = pools;
    this.#platform = platform;
    this.#ownRoot = ownRoot;
    this.#access = access;
    this.#folders = folders;
    this.#links = join(dirname(ownRoot), volumeFolder.links);
  }

  /** @throws ConfigError if the volume names an invalid folder */
  rootOf(volume: PersistentVolume): string {
    const folder = folderOfVolume(volume);
    if (folder === undefined) return this.#ownRoot;
    if (this.#folders !== undefined && isVolumeFolder(folder)) return join(folder, this.#folders.subfolder);
    throw new ConfigError(
      `PersistentVolume "${volume.metadata?.name}" names an invalid folder; correct its annotation`,
    );
  }

  isRoot(path: string): boolean {
    return path === this.#ownRoot || basename(path) === this.#folders?.subfolder;
  }

  /** Creates the root for a new volume. @returns false if its folder does not exist */
  async create(root: string): Promise<boolean> {
    if (root === this.#ownRoot) return true;
    const hasFolder = await this.#access(root, (platform) => exists(platform, dirname(root)));
    if (!hasFolder) return false;
    await this.#link(root);
    await this.#access(root, ({ files }) => files.mkdir(root, { mode: 0o700 }).catch(ignoring("EEXIST")));
    await this.#deletedIn(root).prepare();
    return true;
  }

  prepare(): Promise<void> {
    return this.#deletedIn(this.#ownRoot).prepare();
  }

  async keep(volume: PersistentVolume, nowMs: number): ReturnType<DeletedVolumes["keep"]> {
    const root = this.rootOf(volume);
    // A host that was reinstalled has the volumes, but not the link.
    if (root !== this.#ownRoot) await this.#link(root);
    // The link of a pooled volume leads nowhere while the pool is not mounted.
    await this.#pools?.open(root);
    return this.#deletedIn(root).keep(volume, nowMs);
  }

  /** As `DeletedVolumes.restore`. @throws PoolError */
  async restore(volume: PersistentVolume): Promise<boolean> {
    const root = this.rootOf(volume);
    if (await this.#deletedIn(root).restore(volume)) return true;
    if ((await this.#pools?.open(root)) === undefined) return false;
    // `down` finds the pool through it.
    if (root !== this.#ownRoot) await this.#link(root);
    return this.#deletedIn(root).restore(volume);
  }

  async all(): Promise<readonly string[]> {
    return [this.#ownRoot, ...(await this.#linkedRoots())];
  }

  /** Running pods write to them, so they must grow also while the API is unreachable. It waits for none. */
  async openPools(): Promise<void> {
    for (const root of await this.all()) {
      // A pool that fails is logged, and tried again.
      this.#pools?.open(root).catch(() => undefined);
    }
  }

  /** As `DeletedVolumes.removeWhile`, in each root. A folder that fails does not hold up the others. */
  async removeWhile(
    isDue: (deletedAtMs: number, root: string) => boolean | Promise<boolean>,
  ): Promise<readonly string[]> {
    const removeIn = (root: string) => this.#deletedIn(root).removeWhile((deletedAtMs) => isDue(deletedAtMs, root));
    const removed: string[] = [];
    for (const root of await this.#linkedRoots()) {
      try {
        removed.push(...(await removeIn(root)));
      } catch (error) {
        this.#folders?.logger.warn({ error: messageOf(error) }, "failed to remove the deleted volumes of a folder");
      }
    }
    return [...removed, ...(await removeIn(this.#ownRoot))];
  }

  async #linkedRoots(): Promise<readonly string[]> {
    const { files } = this.#platform;
    const links = (await files.readdir(this.#links).catch(ignoring("ENOENT"))) ?? [];
    const roots = await Promise.all(links.map((link) => files.readlink(join(this.#links, link)).catch(() => "")));
    // A test copy in a copied data directory has the original's links.
    return roots.filter((root) => this.isRoot(root));
  }

  #deletedIn(root: string): DeletedVolumes {
    return new DeletedVolumes(this.#platform, root, this.#access, this.#pools);
  }

  async #link(root: string): Promise<void> {
    const { files } = this.#platform;
    await files.mkdir(this.#links, { recursive: true, mode: 0o700 });
    await files.symlink(root, join(this.#links, hash("sha256", root).slice(0, 32))).catch(ignoring("EEXIST"));
  }
}

function ignoring(code: string): (error: NodeJS.ErrnoException) => undefined {
  return (error) => {
    if (error.code !== code) throw error;
  };
}
