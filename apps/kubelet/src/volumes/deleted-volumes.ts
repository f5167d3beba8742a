// The directories of deleted local-path volumes, kept as local-path/.deleted/TIME_DIGEST_VOLUME. TIME is the deletion in
// Unix milliseconds, and DIGEST covers the volume's name and its claim's namespace and name.
//
// Every change of state is one rename, so callers need no lock, and a partly removed directory is never restored.
// Only a disk that is too full for a rename has a directory removed in place.
import { createHash } from "node:crypto";
import { join } from "node:path";
import type { PersistentVolume } from "@triarch/apimachinery";
import { confinedNames, ignoreMissing, isFileName } from "@triarch/base";
import { removeMountedTree } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { exists } from "./existence.ts";
import type { LocalPathAccess } from "./local-path-access.ts";
import type { VolumePools } from "./volume-pools.ts";

/** Replaces the time of a directory that is being removed, which makes it the oldest and matches no volume. */
const removingPrefix = "0_removing-";
/** Keeps an entry within the length of a file name. */
const nameLengthMax = 128;

export class DeletedVolumes {
  readonly #access: LocalPathAccess;
  readonly #root: string;
  readonly #folder: string;
  readonly #pools: Pick<VolumePools, "removeLinked"> | undefined;

  /** @param root holds the directories of the volumes that exist */
  constructor(
    platform: Platform,
    root: string,
    access: LocalPathAccess = (_path, work) => work(platform),
    pools?: Pick<VolumePools, "removeLinked">,
  ) {
    this.#pools = pools;
    this.#access = access;
    this.#root = root;
    this.#folder = join(root, ".deleted");
  }

  /** A full disk has no room for a new folder, but mostly allows a rename. So the folder is created before it is needed. */
  async prepare(): Promise<void> {
    await this.#access(this.#root, (platform) => this.#createFolder(platform)).catch(ignoreFullDisk);
  }

  /** Sets the volume's directory aside, if it has one. A disk that is too full for that is freed instead. */
  async keep(volume: PersistentVolume, nowMs: number): Promise<"absent" | "kept" | "removed"> {
    const path = this.#pathOf(volume);
    if (path === undefined) return "absent";
    const outcome = await this.#access(path, async (platform): Promise<"absent" | "kept" | "removed"> => {
      if (!(await exists(platform, path))) return "absent";
      try {
        await this.#createFolder(platform);
        await platform.files.rename(path, join(this.#folder, `${Math.floor(nowMs)}_${identityOf(volume)}`));
        return "kept";
      } catch (error) {
        ignoreFullDisk(error as NodeJS.ErrnoException);
        return "removed";
      }
    });
    if (outcome === "removed") await this.#remove(path);
    return outcome;
  }

  /** Moves back the directory that was kept for this volume and claim. @returns whether the volume has a directory */
  async restore(volume: PersistentVolume): Promise<boolean> {
    const path = this.#pathOf(volume);
    if (path === undefined) return false;
    return this.#access(path, async (platform) => {
      if (await exists(platform, path)) return true;
      const identity = identityOf(volume);
      const kept = (await this.#oldestFirst(platform)).findLast((entry) => withoutTime(entry) === identity);
      if (kept !== undefined) await platform.files.rename(join(this.#folder, kept), path).catch(ignoreMissing);
      return exists(platform, path);
    });
  }

  /** Removes directories, the oldest first, until `isDue` is false. @returns their names */
  async removeWhile(isDue: (deletedAtMs: number) => boolean | Promise<boolean>): Promise<readonly string[]> {
    const removed: string[] = [];
    for (const entry of await this.#access(this.#root, (platform) => this.#oldestFirst(platform))) {
      if (!(await isDue(timeOf(entry)))) break;
      const removing = join(this.#folder, entry.startsWith(removingPrefix) ? entry : removingPrefix + entry);
      const path = await this.#access(this.#root, ({ files }) =>
        files
          .rename(join(this.#folder, entry), removing)
          .catch(ignoreMissing)
          .then(
            () => removing,
            // A disk that has no room for the new name needs the removal most.
            (error: NodeJS.ErrnoException) => (ignoreFullDisk(error), join(this.#folder, entry)),
          ),
      );
      await this.#remove(path);
      removed.push(entry);
    }
    return removed;
  }

  async #remove(path: string): Promise<void> {
    await this.#pools?.removeLinked(this.#root, path);
    await this.#access(path, (platform) => removeMountedTree(path, { platform }));
  }

  async #createFolder({ files }: Platform): Promise<void> {
    await files.mkdir(this.#folder, { recursive: true, mode: 0o700 });
  }

  async #oldestFirst({ files }: Platform): Promise<readonly string[]> {
    const entries = (await files.readdir(this.#folder).catch(ignoreMissing)) ?? [];
    return entries.filter((entry) => /^\d+_/.test(entry)).sort((left, right) => timeOf(left) - timeOf(right));
  }

  /** A volume whose name is not a file name never got a directory. */
  #pathOf({ metadata: { name = "" } = {} }: PersistentVolume): string | undefined {
    return isFileName(name) ? confinedNames(this.#root, name) : undefined;
  }
}

function identityOf({ metadata: { name = "" } = {}, spec }: PersistentVolume): string {
  const names = JSON.stringify([name, spec?.claimRef?.namespace, spec?.claimRef?.name]);
  return `${createHash("sha256").update(names).digest("hex").slice(0, 32)}_${name.slice(0, nameLengthMax)}`;
}

function timeOf(entry: string): number {
  return parseInt(entry, 10);
}

function withoutTime(entry: string): string {
  return entry.slice(entry.indexOf("_") + 1);
}

function ignoreFullDisk(error: NodeJS.ErrnoException): void {
  if (error.code !== "ENOSPC") throw error;
}
