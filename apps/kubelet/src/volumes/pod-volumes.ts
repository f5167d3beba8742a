// The volumes of one pod: sets each up once, and keeps those that are made of API objects current.
import { existsSync } from "node:fs";
import { chmod, mkdir, rename } from "node:fs/promises";
import { amounts, type Pod, type Volume } from "@triarch/apimachinery";
import { mountTmpfs, removeMountedTree } from "@triarch/machine";
import { ConfigError, messageOf, type ConfigSource } from "../containers/config-source.ts";
import type { NodeFacts } from "../containers/downward-api.ts";
import { podLimit } from "../containers/container-resources.ts";
import { uidOf } from "../model/pod-containers.ts";
import { applyFsGroup } from "./fs-group.ts";
import { prepareHostPath, type ClaimedPath } from "./host-volumes.ts";
import type { NodeDirectories } from "./node-directories.ts";
import { isProjected, projectedFiles } from "./projected-files.ts";
import { writeVolumeFiles } from "./volume-writer.ts";

export interface VolumePath {
  readonly path: string;
  readonly readOnly: boolean;
  /** Release 0.1.0 put this volume on disk. It moves to memory with the pod's next sandbox. */
  readonly legacy?: boolean;
}

export interface PodVolumesOptions {
  readonly directories: NodeDirectories;
  readonly source: ConfigSource;
  readonly node: NodeFacts;
  readonly prepareClaim: (pod: Pod, volume: Volume) => Promise<ClaimedPath>;
  /** Pulls the volume's image and copies its files into the directory. */
  readonly extractImage: (pod: Pod, volume: Volume, directory: string, signal: AbortSignal) => Promise<void>;
}

export class PodVolumes {
  /** By volume name; only volumes that are ready. */
  readonly paths: Map<string, VolumePath>;
  readonly #options: PodVolumesOptions;
  #writes: Promise<unknown> = Promise.resolve();
  #setUps: Promise<unknown> = Promise.resolve();

  constructor(options: PodVolumesOptions, saved: Readonly<Record<string, VolumePath>> = {}) {
    this.#options = options;
    this.paths = new Map(Object.entries(saved));
  }

  /**
   * Sets up the volumes that are not ready yet.
   * @param inUse the pod has a sandbox, so its containers may have existing volumes mounted
   * @throws ConfigError naming the first volume that failed
   */
  setUp(pod: Pod, inUse: boolean, signal: AbortSignal): Promise<void> {
    const done = this.#setUpAll(pod, inUse, signal);
    this.#setUps = done.catch(() => undefined);
    return done;
  }

  /** Resolves when no file is being written. */
  async settled(): Promise<void> {
    await this.#writes;
  }

  async #setUpAll(pod: Pod, inUse: boolean, signal: AbortSignal): Promise<void> {
    for (const volume of pod.spec?.volumes ?? []) {
      const known = this.paths.get(volume.name);
      if (known !== undefined && (inUse || known.legacy !== true)) continue;
      signal.throwIfAborted();
      try {
        this.paths.set(volume.name, await this.#setUp(pod, volume, inUse, signal));
      } catch (error) {
        signal.throwIfAborted();
        throw failure(volume, error);
      }
    }
  }

  /** Rewrites each projected volume whose content changed. One that fails keeps its files. @returns the failures */
  async refresh(pod: Pod, signal: AbortSignal): Promise<readonly ConfigError[]> {
    // A set-up in flight may have read the object before the change that caused this refresh.
    await this.#setUps;
    const failures: ConfigError[] = [];
    for (const volume of (pod.spec?.volumes ?? []).filter(isProjected)) {
      const path = this.paths.get(volume.name)?.path;
      if (path === undefined || signal.aborted) continue;
      await this.#project(pod, volume, path, signal).catch((error: unknown) => failures.push(failure(volume, error)));
    }
    return signal.aborted ? [] : failures;
  }

  async #setUp(pod: Pod, volume: Volume, inUse: boolean, signal: AbortSignal): Promise<VolumePath> {
    const { directories } = this.#options;
    const onDisk = directories.disk(uidOf(pod), "volumes", volume.name);
    if (volume.hostPath !== undefined) {
      await prepareHostPath(volume.hostPath);
      return { path: volume.hostPath.path, readOnly: false };
    }
    if (isProjected(volume)) {
      if (inUse && existsSync(onDisk)) return { path: onDisk, readOnly: true, legacy: true };
      await removeMountedTree(onDisk);
      const path = directories.memory(uidOf(pod), "volumes", volume.name);
      await this.#project(pod, volume, path, signal);
      return { path, readOnly: true };
    }
    if (volume.image !== undefined) {
      if (!existsSync(onDisk)) await this.#extract(pod, volume, onDisk, signal);
      return { path: onDisk, readOnly: true };
    }
    if (volume.persistentVolumeClaim !== undefined || volume.ephemeral !== undefined) {
      const { path, takesFsGroup } = await this.#options.prepareClaim(pod, volume);
      const readOnly = volume.persistentVolumeClaim?.readOnly === true;
      if (takesFsGroup && !readOnly) await own(pod, path);
      return { path, readOnly };
    }
    if (inUse && existsSync(onDisk)) return { path: onDisk, readOnly: false, legacy: true };
    await this.#emptyDir(pod, volume, onDisk);
    return { path: onDisk, readOnly: false };
  }

  /** fsGroup applies once, to the new and empty volume. An existing one keeps the modes that its pod has set. */
  async #emptyDir(pod: Pod, { emptyDir = {} }: Volume, path: string): Promise<void> {
    if (emptyDir.medium === "Memory") {
      const { sizeLimit = "0" } = emptyDir;
      const limits = [amounts({ sizeLimit }).get("sizeLimit"), podLimit(pod, "memory")].map(
        (bytes) => bytes || Infinity,
      );
      const sizeBytes = Math.min(...limits, this.#options.node.allocatable.memoryBytes);
      const fsGroup = pod.spec?.securityContext?.fsGroup;
      const ownership = fsGroup === undefined ? ["mode=1777"] : ["mode=3777", `gid=${fsGroup}`];
      await mkdir(path, { recursive: true });
      await mountTmpfs(path, [`size=${sizeBytes}`, ...ownership]);
    } else if (!existsSync(path)) {
      const partial = `${path}.partial`;
      await mkdir(partial, { recursive: true });
      await chmod(partial, 0o777);
      await own(pod, partial);
      await rename(partial, path);
    }
  }

  async #project(pod: Pod, volume: Volume, path: string, signal: AbortSignal): Promise<void> {
    const { source, node } = this.#options;
    const files = await projectedFiles({ pod, volume, source, node });
    signal.throwIfAborted();
    const written = this.#writes.then(() => writeVolumeFiles(path, files, pod.spec?.securityContext?.fsGroup));
    this.#writes = written.catch(() => undefined);
    await written;
  }

  /** The directory gets its name only when it is complete. */
  async #extract(pod: Pod, volume: Volume, path: string, signal: AbortSignal): Promise<void> {
    const partial = `${path}.partial`;
    await removeMountedTree(partial);
    await mkdir(partial, { recursive: true });
    await chmod(partial, 0o755);
    await this.#options.extractImage(pod, volume, partial, signal);
    await rename(partial, path);
  }
}

async function own({ spec }: Pod, path: string): Promise<void> {
  const { fsGroup, fsGroupChangePolicy } = spec?.securityContext ?? {};
  if (fsGroup !== undefined) await applyFsGroup(path, fsGroup, fsGroupChangePolicy);
}

function failure({ name }: Volume, cause: unknown): ConfigError {
  return new ConfigError(`MountVolume.SetUp failed for volume "${name}" : ${messageOf(cause)}`, { cause });
}
