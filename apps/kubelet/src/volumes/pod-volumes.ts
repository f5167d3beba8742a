// The volumes of one pod: sets each up once through its plugin, keeps it current, and tears it down.
import { claimNameOf, type Node, type Pod, type Volume } from "@triarch/apimachinery";
import { messageOf, serialQueue } from "@triarch/base";
import type { KubeClient } from "@triarch/client";
import { ConfigError } from "../containers/config-source.ts";
import { uidOf } from "../model/pod-containers.ts";
import { readBoundClaim, usesOf, type BoundClaim } from "./claims.ts";
import type { PathRunner } from "./isolation/isolated-files.ts";
import type { LocalVolumes } from "./local-volumes.ts";
import type { NodeDirectories } from "./node-directories.ts";
import type { PodDirectories } from "./pod-directories.ts";
import { isProjected } from "./projected-files.ts";
import type { OperationObserver } from "./volume-metrics.ts";
import { mayRelabel } from "./relabelling.ts";
import type { VolumePath, VolumePlugin, VolumeRequest, VolumeSpec } from "./volume-plugin.ts";

/** What the pods of a node share. */
export interface VolumeHost {
  readonly client: Pick<KubeClient, "get">;
  readonly directories: NodeDirectories;
  readonly isolatedFiles: PathRunner;
  readonly localVolumes: Pick<LocalVolumes, "isLost" | "withdrawnClaims">;
  readonly podDirectories: PodDirectories;
  /** The first that supports a volume serves it. */
  readonly plugins: readonly VolumePlugin[];
  readonly nodeObject: () => Node;
  /** The pods that hold volumes, by uid. Each adds and removes itself. */
  readonly pods: Map<string, PodVolumes>;
  readonly timeOperation: OperationObserver;
}

/** Pulls the volume's image and copies its files into the directory. */
export type ImageExtractor = (pod: Pod, volume: Volume, directory: string, signal: AbortSignal) => Promise<void>;

export interface SavedVolumes {
  readonly pod: Pod;
  readonly volumes: Readonly<Record<string, VolumePath>>;
}

export class PodVolumes {
  /** By volume name; only volumes that are ready. */
  readonly paths: Map<string, VolumePath>;
  readonly #host: VolumeHost;
  readonly #extractImage: ImageExtractor;
  readonly #write = serialQueue();
  /** The names of the volumes whose claim this pod holds, also while they are not ready. */
  readonly #claimed: Set<string>;
  /** The names of the ready volumes that the pod's directory has, or does not need. */
  readonly #exposed = new Set<string>();
  #pod: Pod;
  #setUps: Promise<unknown> = Promise.resolve();

  constructor(host: VolumeHost, extractImage: ImageExtractor, saved?: SavedVolumes) {
    this.#host = host;
    this.#extractImage = extractImage;
    this.#pod = saved?.pod ?? {};
    this.paths = new Map(Object.entries(saved?.volumes ?? {}));
    this.#claimed = new Set(this.paths.keys());
    if (saved !== undefined) host.pods.set(uidOf(saved.pod), this);
  }

  get pod(): Pod {
    return this.#pod;
  }

  /**
   * Sets up the volumes that are not ready yet.
   * @param inUse the pod has a sandbox, so its containers may have existing volumes mounted
   * @throws ConfigError naming the first volume that failed
   */
  setUp(pod: Pod, inUse: boolean, signal: AbortSignal): Promise<void> {
    this.#pod = pod;
    this.#host.pods.set(uidOf(pod), this);
    const done = this.#setUpAll(pod, inUse, signal);
    this.#setUps = done.catch(() => undefined);
    return done;
  }

  /** A runtime may create the source of a bind mount, so this comes last before each of its calls. @throws ConfigError */
  async requireDirectories(): Promise<void> {
    for (const [name, { path }] of this.paths)
      if (await this.#isLost({ name }, path)) throw new ConfigError(`the directory of volume "${name}" is missing`);
  }

  /** The claims that it holds, as `namespace/name`. */
  claims(): readonly string[] {
    return [...this.#claimsByVolume().values()];
  }

  /** Whether a restore is about to replace the files of one of its claims. */
  isWithdrawn(): boolean {
    const { withdrawnClaims } = this.#host.localVolumes;
    return withdrawnClaims.size > 0 && this.claims().some((claim) => withdrawnClaims.has(claim));
  }

  /** The claim is set up again before the next container starts. */
  forgetClaim(claim: string): void {
    for (const [name, held] of this.#claimsByVolume()) if (held === claim) this.paths.delete(name);
  }

  /** The next refresh compares the binds in the pod's directory with their volumes. */
  doubtBinds(): void {
    this.#exposed.clear();
  }

  /** Resolves when no file is being written. */
  settled(): Promise<void> {
    return this.#write(() => Promise.resolve());
  }

  /**
   * Updates each volume whose content can change. One that fails keeps its files. It also completes the pod's directory,
   * which an earlier kubelet may not have made.
   * @returns the failures
   */
  async refresh(pod: Pod, signal: AbortSignal): Promise<readonly ConfigError[]> {
    // A set-up in flight may have read the object before the change that caused this refresh.
    await this.#setUps;
    const failures: ConfigError[] = [];
    const refresh = async (volume: Volume, path: VolumePath): Promise<void> => {
      const request = this.#request({ pod, volume, ...(await this.#readClaim(pod, volume)) }, true, signal);
      await this.#pluginOf(request).refresh?.(request, path);
    };
    const refreshes = (pod.spec?.volumes ?? []).map(async (volume) => {
      const path = this.paths.get(volume.name);
      if (path === undefined || signal.aborted || !(isProjected(volume) || path.needsRefresh === true)) return;
      await refresh(volume, path).catch((error: unknown) => failures.push(setUpFailure(volume, error)));
    });
    const completion = this.#completeDirectory(pod, signal).catch((cause: unknown) => {
      const message = `backup agents cannot find this pod's volumes in /var/lib/kubelet/pods: ${messageOf(cause)}`;
      failures.push(new ConfigError(message, { cause }));
    });
    await Promise.all([...refreshes, completion]);
    return signal.aborted ? [] : failures;
  }

  /** For a pod that will not run again. @throws ConfigError if a volume is still held; the call must then be repeated */
  async tearDown(podUid: string): Promise<void> {
    const { directories, podDirectories, plugins, pods, timeOperation } = this.#host;
    this.paths.clear();
    this.#exposed.clear();
    // The bind mounts go first, because they keep their volumes busy.
    await podDirectories.withdraw(podUid);
    await directories.removeVolumes(podUid);
    for (const plugin of plugins) {
      const finish = timeOperation("volume_unmount", plugin.name);
      try {
        if ((await plugin.tearDown?.(podUid)) === true) finish("success");
      } catch (cause) {
        finish("fail-unknown");
        throw new ConfigError(`UnmountVolume.TearDown failed: ${messageOf(cause)}`, { cause });
      }
    }
    pods.delete(podUid);
  }

  /** While this holds, a pod that is torn down must keep its directory. */
  isReleasing(podUid: string): boolean {
    return this.#host.plugins.some((plugin) => plugin.isReleasing?.(podUid) === true);
  }

  /** For a pod that is torn down and no longer in the API. */
  remove(podUid: string): Promise<void> {
    return this.#host.podDirectories.remove(podUid);
  }

  async #setUpAll(pod: Pod, inUse: boolean, signal: AbortSignal): Promise<void> {
    await this.#createDirectory(pod, signal).catch(leaveToRefresh);
    for (const volume of neededVolumes(pod)) {
      const known = this.paths.get(volume.name);
      if (known !== undefined && (await this.#isLost(volume, known.path))) this.paths.delete(volume.name);
      else if (known !== undefined && (inUse || known.legacy !== true)) continue;
      signal.throwIfAborted();
      try {
        this.paths.set(volume.name, await this.#setUp(pod, volume, inUse, signal));
      } catch (error) {
        signal.throwIfAborted();
        throw setUpFailure(volume, error);
      }
    }
  }

  #claimsByVolume(): ReadonlyMap<string, string> {
    const pod = this.#pod;
    const held = (pod.spec?.volumes ?? []).filter(
      (volume) => this.#claimed.has(volume.name) && claimNameOf(pod, volume),
    );
    return new Map(held.map((volume) => [volume.name, `${pod.metadata?.namespace}/${claimNameOf(pod, volume)}`]));
  }

  #isLost(volume: Volume, path: string): Promise<boolean> {
    return this.#host.localVolumes.isLost(path).catch((error: unknown) => {
      throw setUpFailure(volume, error);
    });
  }

  async #setUp(pod: Pod, volume: Volume, inUse: boolean, signal: AbortSignal): Promise<VolumePath> {
    const bound = await this.#readClaim(pod, volume);
    const isExclusive = bound?.persistentVolume.spec?.accessModes?.includes("ReadWriteOncePod") === true;
    if (isExclusive && this.#otherUsers(pod, volume).length > 0) {
      throw new ConfigError("volume uses the ReadWriteOncePod access mode and is already in use by another pod");
    }
    this.#claimed.add(volume.name);
    const request = this.#request({ pod, volume, ...bound }, inUse, signal);
    const plugin = this.#pluginOf(request);
    const finish = this.#host.timeOperation("volume_mount", plugin.name);
    try {
      const path = await plugin.setUp(request);
      finish("success");
      await this.#expose(request, path, signal).catch(leaveToRefresh);
      return { ...path, relabel: mayRelabel(request, path) };
    } catch (error) {
      finish("fail-unknown");
      throw error;
    }
  }

  async #completeDirectory(pod: Pod, signal: AbortSignal): Promise<void> {
    await this.#createDirectory(pod, signal);
    const exposures = (pod.spec?.volumes ?? []).map(async (volume) => {
      const path = this.paths.get(volume.name);
      if (path === undefined || this.#exposed.has(volume.name)) return;
      await this.#expose({ pod, volume, ...(await this.#readClaim(pod, volume)) }, path, signal);
    });
    await Promise.all(exposures);
  }

  #createDirectory(pod: Pod, signal: AbortSignal): Promise<void> {
    return this.#write(() => {
      signal.throwIfAborted();
      return this.#host.podDirectories.create(uidOf(pod));
    });
  }

  #expose(spec: VolumeSpec, path: VolumePath, signal: AbortSignal): Promise<void> {
    return this.#write(async () => {
      this.#exposed.delete(spec.volume.name);
      signal.throwIfAborted();
      await this.#host.podDirectories.expose(this.#pluginOf(spec).name, spec, path);
      this.#exposed.add(spec.volume.name);
    });
  }

  async #readClaim(pod: Pod, volume: Volume): Promise<BoundClaim | undefined> {
    const { client, nodeObject } = this.#host;
    const claimName = claimNameOf(pod, volume);
    if (claimName === undefined) return undefined;
    return readBoundClaim({ client, node: nodeObject() }, { pod, volume, claimName });
  }

  /** The other pods of this node that hold the claim behind the volume. */
  #otherUsers(pod: Pod, volume: Volume): readonly { readonly isReady: boolean }[] {
    const claimName = claimNameOf(pod, volume);
    if (claimName === undefined) return [];
    return [...this.#host.pods.values()]
      .filter((other) => uidOf(other.pod) !== uidOf(pod) && other.pod.metadata?.namespace === pod.metadata?.namespace)
      .flatMap((other) =>
        (other.pod.spec?.volumes ?? [])
          .filter((held) => other.#claimed.has(held.name) && claimNameOf(other.pod, held) === claimName)
          .map((held) => ({ isReady: other.paths.has(held.name) })),
      );
  }

  #request(spec: VolumeSpec & Partial<BoundClaim>, inUse: boolean, signal: AbortSignal): VolumeRequest {
    return {
      ...spec,
      inUse,
      signal,
      isShared: this.#otherUsers(spec.pod, spec.volume).some(({ isReady }) => isReady),
      write: this.#write,
      isolate: (path, work, options) =>
        this.#host.isolatedFiles.run({ ...options, path, namespace: spec.pod.metadata?.namespace, signal }, work),
      extractImage: (directory) => this.#extractImage(spec.pod, spec.volume, directory, signal),
    };
  }

  #pluginOf(spec: VolumeSpec): VolumePlugin {
    const plugin = this.#host.plugins.find((candidate) => candidate.supports(spec));
    if (plugin !== undefined) return plugin;
    const name = spec.persistentVolume?.metadata?.name;
    throw new ConfigError(`PersistentVolume "${name}" is of an unsupported kind; use csi, nfs, local or hostPath`);
  }
}

/** Storage that no container names is not mounted. */
export function neededVolumes(pod: Pod): readonly Volume[] {
  const isStorage = (volume: Volume): boolean => (volume.csi ?? volume.nfs ?? claimNameOf(pod, volume)) !== undefined;
  return (pod.spec?.volumes ?? []).filter((volume) => !isStorage(volume) || usesOf(pod, volume).length > 0);
}

/** A pod can run without its directory. `refresh` repeats the step, and reports its failure. */
function leaveToRefresh(): void {}

export function setUpFailure({ name }: Volume, cause: unknown): ConfigError {
  return new ConfigError(`MountVolume.SetUp failed for volume "${name}" : ${messageOf(cause)}`, { cause });
}
