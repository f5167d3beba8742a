// The record of each volume that may be staged or published for a pod, in `pods/UID/csi/` of the data directory. It is
// on disk before the driver's first call and until after its last, so a later kubelet can release the volume without the pod.
import { hash } from "node:crypto";
import { dirname } from "node:path";
import type { CsiVolumeId } from "@triarch/apimachinery";
import { isFileName, messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { NodeDirectories } from "../node-directories.ts";

/** Paths are as the driver sees them. */
export interface Publication extends CsiVolumeId {
  readonly podUid: string;
  readonly targetPath: string;
  /** Absent if the driver does not stage the volume. */
  readonly stagingPath?: string | undefined;
  /** Absent for an inline volume. */
  readonly persistentVolume?: string | undefined;
  readonly needsAttachment: boolean;
  readonly readOnly: boolean;
}

const formatVersion = 1;
const folder = "csi";

export class Publications {
  readonly #platform: Platform;
  readonly #directories: NodeDirectories;
  /** By target path. */
  readonly #all = new Map<string, Publication>();
  /** Why a pod's records cannot be read, by pod uid. */
  readonly #damaged = new Map<string, string>();

  constructor(platform: Platform, directories: NodeDirectories) {
    this.#platform = platform;
    this.#directories = directories;
  }

  async load(): Promise<void> {
    for (const podUid of await this.#directories.pods()) {
      await this.#loadPod(podUid).catch((error: unknown) => this.#damaged.set(podUid, messageOf(error)));
    }
  }

  all(): readonly Publication[] {
    return [...this.#all.values()];
  }

  at(targetPath: string): Publication | undefined {
    return this.#all.get(targetPath);
  }

  /** @throws Error while one of the pod's records cannot be read, because its volume may still be mounted */
  async ofPod(podUid: string): Promise<readonly Publication[]> {
    if (this.#damaged.has(podUid)) await this.#loadPod(podUid);
    this.#damaged.delete(podUid);
    return this.all().filter((publication) => publication.podUid === podUid);
  }

  async save(publication: Publication): Promise<void> {
    const file = this.#fileOf(publication);
    await this.#platform.files.mkdir(dirname(file), { recursive: true });
    await this.#platform.files.writeFile(`${file}.new`, JSON.stringify({ formatVersion, ...publication }), {
      flush: true,
    });
    await this.#platform.files.rename(`${file}.new`, file);
    await using directory = await this.#platform.files.open(dirname(file));
    await directory.sync();
    this.#all.set(publication.targetPath, publication);
  }

  async remove(publication: Publication): Promise<void> {
    await this.#platform.files.rm(this.#fileOf(publication), { force: true });
    this.#all.delete(publication.targetPath);
  }

  #fileOf({ podUid, targetPath }: Publication): string {
    return this.#directories.disk(podUid, folder, `${hash("sha256", targetPath)}.json`);
  }

  async #loadPod(podUid: string): Promise<void> {
    if (!isFileName(podUid)) return;
    const names = await this.#platform.files
      .readdir(this.#directories.disk(podUid, folder))
      .catch((error: NodeJS.ErrnoException) => {
        if (error.code !== "ENOENT") throw error;
        return [];
      });
    for (const name of names.filter((found) => found.endsWith(".json"))) {
      const publication = await readRecord(this.#platform, this.#directories.disk(podUid, folder, name));
      this.#all.set(publication.targetPath, publication);
    }
  }
}

async function readRecord(platform: Platform, file: string): Promise<Publication> {
  try {
    const { formatVersion: version, ...publication } = JSON.parse(
      await platform.files.readFile(file, "utf8"),
    ) as Publication & {
      readonly formatVersion: number;
    };
    if (version !== formatVersion) throw new Error(`format version ${version} is not known`);
    return publication;
  } catch (cause) {
    throw new Error(`cannot read ${file}: ${messageOf(cause)}; unmount the volume and remove the file`, { cause });
  }
}
