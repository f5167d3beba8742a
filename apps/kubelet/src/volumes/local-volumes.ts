// The directories of this node's local-path volumes. One is created only on evidence that its volume holds no data; see
// volume-directory.ts in @triarch/apimachinery. Otherwise its pods wait until it is back.
import { dirname, join } from "node:path";
import {
  acceptEmptyCommand,
  directoryStateOf,
  folderOfVolume,
  localPath,
  localPathNode,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { confinedNames, isFileName, serialQueue } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import { ConfigError } from "../containers/config-source.ts";
import { exists } from "./existence.ts";
import type { NodeDirectories } from "./node-directories.ts";

export interface LocalVolumesOptions {
  readonly client: Pick<KubeClient, "get">;
  readonly nodeName: string;
  readonly directories: Pick<NodeDirectories, "onLocalPath" | "volumeRoots">;
  readonly isHollow: boolean;
}

/** For the provisioner to withdraw a request: about 6 s in all. The pod's set-up is repeated after that. */
const withdrawalDelaysMs = [25, 50, 100, 200, 400, 800, 1_600, 3_200];
/** With more, no volume counts as unused. */

export class LocalVolumes {
  readonly #platform: Platform;
  readonly #options: LocalVolumesOptions;
  readonly #serially = serialQueue();
  #onNews: () => void = () => undefined;

  constructor(platform: Platform, options: LocalVolumesOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** @param onNews called when the Node's report may be outdated */
  follow(onNews: () => void): void {
    this.#onNews = onNews;
  }

  /** Brings back a deleted directory, or creates one that may be created. @throws HungPathError */
  async inspect(volume: PersistentVolume): Promise<"found" | "missing"> {
    const { name = "" } = volume.metadata ?? {};
    // A directory that hangs fails here, so that the other volumes do not wait behind it.
    if (isFileName(name)) await this.isLost(this.#pathOf(volume));
    return this.#serially(async () => {
      if (!(await this.#options.directories.volumeRoots.restore(volume))) {
        if (!(await this.#mayCreate(volume))) return "missing";
        const path = this.#pathOf(volume);
        if (!(await this.#options.directories.volumeRoots.create(dirname(path)))) return "missing";
        await this.#options.directories.onLocalPath(path, (platform) => this.#create(platform, path));
      }
      return "found";
    });
  }

  /** @returns the directory, once a pod may write to it. @throws ConfigError while it is missing */
  async require(given: PersistentVolume, signal: AbortSignal): Promise<string> {
    const path = this.#pathOf(given);
    let volume = given;
    for (const delayMs of withdrawalDelaysMs) {
      if ((await this.inspect(volume)) === "missing") {
        this.#onNews();
        const folder = folderOfVolume(volume);
        if (folder !== undefined && directoryStateOf(volume) === "requested")
          throw new ConfigError(`the folder of the claim, ${folder}, does not exist; create or mount it on this node`);
        const remedy = `bring it back, or run \`${acceptEmptyCommand(volume, "directory")}\` to start without its data`;
        throw new ConfigError(`the directory of the claim, ${path}, is missing; ${remedy}`);
      }
      if (directoryStateOf(volume) !== "requested") return path;
      await this.#platform.timers.sleep(delayMs, { signal });
      volume = await this.#read(volume);
    }
    throw new ConfigError(`the controller manager has not yet recorded the new directory ${path}`);
  }

  /** Whether the path is a volume's directory, and does not exist. @throws HungPathError */
  async isLost(path: string): Promise<boolean> {
    const { volumeRoots, onLocalPath } = this.#options.directories;
    return volumeRoots.isRoot(dirname(path)) && !(await onLocalPath(path, (platform) => exists(platform, path)));
  }

  async #mayCreate(volume: PersistentVolume): Promise<boolean> {
    const state = directoryStateOf(volume);
    if (state === "expected" || (state === undefined && !this.#isUnused(volume))) return false;
    // A cache can still show a request that has been served.
    const current = await this.#read(volume);
    const isSame = current.metadata?.uid === volume.metadata?.uid && directoryStateOf(current) === state;
    return isSame && localPathNode(current) === this.#options.nodeName;
  }

  /** A volume that 0.4.0 or earlier stored has no state. The hollow kubelets of that time kept no directory for it. */
  #isUnused({ metadata }: PersistentVolume): boolean {
    return this.#options.isHollow === true && metadata?.annotations?.[localPath.restoreAnnotation] === undefined;
  }

  /** It appears with its mode, and is on disk before it is reported: after that, nothing would create it again. */
  async #create({ files }: Platform, path: string): Promise<void> {
    const root = dirname(path);
    const staged = join(root, ".new");
    await files.mkdir(staged, { recursive: true });
    await files.chmod(staged, 0o777);
    await files.rename(staged, path);
    for (const folder of [root, dirname(root)]) {
      await using handle = await files.open(folder, "r");
      await handle.sync();
    }
  }

  #read({ metadata: { name = "" } = {} }: PersistentVolume): Promise<PersistentVolume> {
    return this.#options.client.get<PersistentVolume>(resourceRefs.persistentVolumes, { name });
  }

  /** Found by name, so that the data directory can move. */
  #pathOf(volume: PersistentVolume): string {
    return confinedNames(this.#options.directories.volumeRoots.rootOf(volume), volume.metadata?.name ?? "");
  }
}
