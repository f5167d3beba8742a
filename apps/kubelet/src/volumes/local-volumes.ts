// The directories of this node's local-path volumes. One is created only on evidence that its volume holds no data; see
// volume-directory.ts in @triarch/apimachinery. Otherwise its pods wait until it is back.
import { basename, dirname, join } from "node:path";
import {
  acceptEmptyCommand,
  directoryStateOf,
  fileRestoreOf,
  folderOfVolume,
  homeNameOfLink,
  isChangingHands,
  localPath,
  localPathNode,
  switchMarkOf,
  volumeDirectory,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { confinedNames, isFileName, serialQueue } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import { ConfigError } from "../containers/config-source.ts";
import { exists } from "./existence.ts";
import { localPathUsage } from "./local-usage.ts";
import type { NodeDirectories } from "./node-directories.ts";
import type { VolumeUsage } from "./volume-plugin.ts";

export interface LocalVolumesOptions {
  readonly client: Pick<KubeClient, "get">;
  readonly nodeName: string;
  readonly directories: Pick<NodeDirectories, "onLocalPath" | "volumeRoots" | "pools">;
  readonly isHollow: boolean;
}

/** For the provisioner to withdraw a request: about 6 s in all. The pod's set-up is repeated after that. */
const withdrawalDelaysMs = [25, 50, 100, 200, 400, 800, 1_600, 3_200];

export class LocalVolumes {
  /** The claims whose files a restore is about to replace, as `namespace/name`. No container may use them. */
  readonly withdrawnClaims = new Set<string>();
  /** The claims that are about to move to another node. No further pod may use them. */
  readonly closedClaims = new Set<string>();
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

  noteNews(): void {
    this.#onNews();
  }

  /** Brings back a deleted directory, or creates one that may be created. @throws HungPathError | PoolError */
  async inspect(volume: PersistentVolume): Promise<"found" | "missing"> {
    const { name = "" } = volume.metadata ?? {};
    // A directory that hangs fails here, so that the other volumes do not wait behind it.
    if (isFileName(name)) await this.isLost(this.pathOf(volume));
    return this.#serially(async () => {
      if (!(await this.#options.directories.volumeRoots.restore(volume))) {
        if (!(await this.#mayCreate(volume))) return "missing";
        const path = this.pathOf(volume);
        if (!(await this.#options.directories.volumeRoots.create(dirname(path)))) return "missing";
        await this.#create(volume, path);
      }
      return "found";
    });
  }

  /** @returns the directory, once a pod may write to it. @throws ConfigError while it is missing */
  async require(given: PersistentVolume, signal: AbortSignal): Promise<string> {
    const path = this.pathOf(given);
    let volume = given;
    for (const delayMs of withdrawalDelaysMs) {
      const { namespace, name } = volume.spec?.claimRef ?? {};
      if (isChangingHands(volume) || this.closedClaims.has(`${namespace}/${name}`))
        throw new ConfigError("the claim is moving to another node");
      if (this.withdrawnClaims.has(`${namespace}/${name}`) || (await this.isSwitching(path)))
        throw new ConfigError("a restore is replacing the claim's files");
      if ((await this.inspect(volume)) === "missing") {
        this.#onNews();
        if (fileRestoreOf(volume) !== undefined)
          throw new ConfigError("the claim's files are being restored; `triarch volume list` shows the progress");
        const folder = folderOfVolume(volume);
        if (folder !== undefined && directoryStateOf(volume) === "requested")
          throw new ConfigError(`the folder of the claim, ${folder}, does not exist; create or mount it on this node`);
        const remedy = `bring it back, restore it with \`triarch volume restore\`, or run \`${acceptEmptyCommand(volume, "directory")}\` to start without its data`;
        throw new ConfigError(`the directory of the claim, ${path}, is missing; ${remedy}`);
      }
      if (directoryStateOf(volume) !== "requested") {
        await this.#options.directories.pools?.limit(path, volume);
        return path;
      }
      await this.#platform.timers.sleep(delayMs, { signal });
      volume = await this.#read(volume);
    }
    throw new ConfigError(`the controller manager has not yet recorded the new directory ${path}`);
  }

  /** Whether the path is a volume's directory, and does not exist or is half replaced. @throws HungPathError */
  async isLost(path: string): Promise<boolean> {
    const { volumeRoots, onLocalPath } = this.#options.directories;
    if (!volumeRoots.isRoot(dirname(path))) return false;
    return !(await onLocalPath(path, (platform) => exists(platform, path))) || this.isSwitching(path);
  }

  /** Whether a restore has begun to replace the volume's files, and has not finished. @throws HungPathError */
  isSwitching(path: string): Promise<boolean> {
    const mark = switchMarkOf(dirname(path), basename(path));
    return this.#options.directories.onLocalPath(dirname(path), (platform) => exists(platform, mark));
  }

  usage(volume: PersistentVolume, path: string): Promise<VolumeUsage> {
    return localPathUsage(this.#platform, this.#options.directories.pools, { path, volume });
  }

  /** Found by name, so that the data directory can move. */
  pathOf(volume: PersistentVolume): string {
    return confinedNames(this.#options.directories.volumeRoots.rootOf(volume), volume.metadata?.name ?? "");
  }

  async #mayCreate(volume: PersistentVolume): Promise<boolean> {
    const state = directoryStateOf(volume);
    if (state === "expected" || (state === undefined && !this.#isUnused(volume))) return false;
    // A cache can still show a request that has been served.
    const current = await this.#read(volume);
    const isSame = current.metadata?.uid === volume.metadata?.uid && directoryStateOf(current) === state;
    return isSame && localPathNode(current) === this.#options.nodeName && fileRestoreOf(current) === undefined;
  }

  /** A volume that 0.4.0 or earlier stored has no state. The hollow kubelets of that time kept no directory for it. */
  #isUnused({ metadata }: PersistentVolume): boolean {
    return this.#options.isHollow === true && metadata?.annotations?.[localPath.restoreAnnotation] === undefined;
  }

  async #create({ metadata }: PersistentVolume, path: string): Promise<void> {
    const { pools, onLocalPath } = this.#options.directories;
    const home = await pools?.newHome(
      path,
      `${metadata?.uid}/${metadata?.annotations?.[volumeDirectory.acceptedAnnotation]}`,
    );
    if (home?.kind === "pooled") await pools?.create(home);
    else await onLocalPath(path, (platform) => this.#createPlain(platform, path));
  }

  /** It appears with its mode, and is on disk before it is reported: after that, nothing would create it again. */
  async #createPlain({ files }: Platform, path: string): Promise<void> {
    const root = dirname(path);
    const staged = join(root, ".new");
    await files.mkdir(staged, { recursive: true });
    await files.chmod(staged, 0o777);
    // The link into a pool that is gone.
    if (homeNameOfLink(await files.readlink(path).catch(() => "")) !== undefined) await files.unlink(path);
    await files.rename(staged, path);
    for (const folder of [root, dirname(root)]) {
      await using handle = await files.open(folder, "r");
      await handle.sync();
    }
  }

  #read({ metadata: { name = "" } = {} }: PersistentVolume): Promise<PersistentVolume> {
    return this.#options.client.get<PersistentVolume>(resourceRefs.persistentVolumes, { name });
  }
}
