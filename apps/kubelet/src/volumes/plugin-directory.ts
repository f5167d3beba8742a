// The directory that CSI drivers know as /var/lib/kubelet. On a worker that shares its machine it is somewhere else, and
// paths are translated: hostPath volumes and registered sockets lead into it, and drivers get paths as they see them.
//   plugins_registry/                                       the sockets of registrars
//   plugins/                                                the sockets of drivers, and staged and block volumes
//   pods-api/pods-api.sock                                  the kubelet's Pods API
//   pod-resources/kubelet.sock                              the kubelet's pod resources API
//   pods/UID/volumes/kubernetes.io~csi/NAME/mount           published volumes; pod-directories.ts has the other kinds
// Users' data is mounted here, so nothing in it is ever removed recursively.
import { basename, join, normalize, resolve } from "node:path";
import { serialQueue } from "@triarch/base";
import { hostNames, makeSharedMount } from "@triarch/machine";
import type { Platform } from "@triarch/platform";

export const standardRoot = hostNames.kubeletRoot;
/** It has a flag of its own, and is translated only if that names a folder in this directory. */
const devicePlugins = `${standardRoot}/device-plugins`;

export class PluginDirectory {
  readonly #platform: Platform;
  readonly registry: string;
  readonly pods: string;
  readonly podsApiSocket: string;
  readonly podResourcesSocket: string;
  readonly #root: string;
  readonly #hasDevicePlugins: boolean;
  readonly #serially = serialQueue();
  #isShared = false;

  /** @param devicePluginDir the kubelet's flag; a relative one is in this directory */
  constructor(platform: Platform, root: string, devicePluginDir?: string) {
    this.#platform = platform;
    this.#root = resolve(root);
    this.#hasDevicePlugins = devicePluginDir === basename(devicePlugins);
    this.registry = join(this.#root, "plugins_registry");
    this.pods = join(this.#root, "pods");
    this.podsApiSocket = join(this.#root, "pods-api", "pods-api.sock");
    this.podResourcesSocket = join(this.#root, "pod-resources", "kubelet.sock");
  }

  /** Idempotent. */
  async create(): Promise<void> {
    for (const name of ["plugins", "plugins_registry", "pods"]) {
      await this.#platform.files.mkdir(join(this.#root, name), { recursive: true, mode: 0o750 });
    }
  }

  async repair(): Promise<void> {
    await this.create();
    if (this.#isShared) await this.share();
  }

  /** Where a path that a driver names is on this node. */
  onNode(path: string): string {
    return this.#isTranslated(path) ? join(this.#root, normalize(path).slice(standardRoot.length)) : path;
  }

  /** As `onNode`, for a container's mount. A driver's mounts must reach the node, so the directory becomes shared. */
  async hostPath(path: string): Promise<string> {
    if (this.#isTranslated(path)) await this.share();
    return this.onNode(path);
  }

  /** Makes the directory a shared mount, unless it is on one. */
  share(): Promise<void> {
    this.#isShared = true;
    return this.#serially(() => makeSharedMount(this.#root, { platform: this.#platform }));
  }

  #isTranslated(path: string): boolean {
    const isWithin = (directory: string): boolean => `${normalize(path)}/`.startsWith(`${directory}/`);
    return isWithin(standardRoot) && (this.#hasDevicePlugins || !isWithin(devicePlugins));
  }
}

/** What drivers see as /var/lib/kubelet. */
export function pluginRootOf(options: { readonly csiRootDir?: string | undefined }, dataDir: string): string {
  return options.csiRootDir ?? join(dataDir, "kubelet");
}
