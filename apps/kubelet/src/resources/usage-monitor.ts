// Samples the usage of the node and its containers. CPU rates are averages since the previous sample.
import type { StatsFs } from "node:fs";
import type { Pod } from "@triarch/apimachinery";
import { isFileName, type Clock } from "@triarch/base";
import type { ContainerUsage, NodeRuntime } from "@triarch/cri";
import type { PodCgroups } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { isDiskMedium } from "../containers/huge-pages.ts";
import { uidOf } from "../model/pod-containers.ts";
import { newestByName } from "../pods/pod-history.ts";
import { emptyDirBytes } from "../volumes/disk-usage.ts";
import type { NodeDirectories } from "../volumes/node-directories.ts";
import type { VolumeStatistics, VolumeSummary } from "../volumes/volume-statistics.ts";
import type { Level, Levels, PodDiskUsage } from "./eviction-plan.ts";
import { processIdLevel } from "./process-ids.ts";

export interface Usage {
  readonly startedAtMs: number;
  readonly cpuNanos: number;
  readonly nanoCores: number;
  readonly workingSetBytes: number;
}

export interface Sample {
  readonly atMs: number;
  readonly node: Usage;
  readonly levels: Levels;
  readonly containers: readonly (ContainerUsage & Usage)[];
  /** By pod uid. */
  readonly volumes?: ReadonlyMap<string, readonly VolumeSummary[]> | undefined;
}

type VolumeSource = Pick<VolumeStatistics, "summaries"> | undefined;

type Cgroups = Pick<PodCgroups, "processCount"> | undefined;

export class UsageMonitor {
  readonly #platform: Platform;
  /** Undefined before the first sample. */
  latest: Sample | undefined;
  readonly #runtime: NodeRuntime;
  readonly #directories: NodeDirectories;
  readonly #clock: Clock;
  readonly #volumes: VolumeSource;
  readonly #cgroups: Cgroups;

  constructor(
    platform: Platform,
    parts: {
      runtime: NodeRuntime;
      directories: NodeDirectories;
      clock: Clock;
      volumes?: VolumeSource;
      cgroups?: Cgroups;
    },
  ) {
    this.#platform = platform;
    this.#volumes = parts.volumes;
    this.#cgroups = parts.cgroups;
    this.#runtime = parts.runtime;
    this.#directories = parts.directories;
    this.#clock = parts.clock;
  }

  async sample(): Promise<Sample> {
    const levels = await this.levels();
    const containers = await this.#runtime.usage();
    const atMs = this.#clock.nowMs();
    const previous = this.latest;
    const withRate = <T extends Omit<Usage, "nanoCores">>(now: T, before: Usage | undefined): T & Usage => {
      const sinceMs = before === undefined || previous === undefined ? now.startedAtMs : previous.atMs;
      const usedNanos = Math.max(0, now.cpuNanos - (before?.cpuNanos ?? 0));
      return { ...now, nanoCores: Math.round(usedNanos / Math.max(1, (atMs - sinceMs) / 1000)) };
    };
    const busyMs = this.#platform.os
      .cpus()
      .reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);
    const { capacity, available } = levels["memory.available"];
    const node = {
      startedAtMs: atMs - this.#platform.os.uptime() * 1000,
      cpuNanos: busyMs * 1e6,
      workingSetBytes: capacity - available,
    };
    const before = new Map(previous?.containers.map((usage) => [usage.id, usage]));
    return (this.latest = {
      atMs,
      levels,
      node: withRate(node, previous?.node),
      containers: containers.map((usage) => withRate(usage, before.get(usage.id))),
      volumes: this.#volumes?.summaries(),
    });
  }

  async levels(): Promise<Levels> {
    const { storageDir = this.#directories.root } = await this.#runtime.features();
    const nodeFs = await this.#platform.files.statfs(this.#directories.root);
    return this.#levelsOf(nodeFs, await this.#platform.files.statfs(storageDir).catch(() => nodeFs));
  }

  /** With every disk signal measured on the file system of the local-path volumes, which may be a disk of its own. */
  async localPathLevels(root = this.#directories.localPath): Promise<Levels> {
    const volumeFs = await this.#directories.onLocalPath(root, ({ files }) => files.statfs(root));
    return this.#levelsOf(volumeFs, volumeFs);
  }

  async #levelsOf(nodeFs: StatsFs, imageFs: StatsFs): Promise<Levels> {
    const bytes = ({ bavail, blocks, bsize }: StatsFs): Level => ({
      available: bavail * bsize,
      capacity: blocks * bsize,
    });
    return {
      // This is the kernel's MemAvailable, which leaves out the reserved huge pages.
      "memory.available": { available: this.#platform.os.freemem(), capacity: this.#platform.os.totalmem() },
      "nodefs.available": bytes(nodeFs),
      "nodefs.inodesFree": { available: nodeFs.ffree, capacity: nodeFs.files },
      "imagefs.available": bytes(imageFs),
      "imagefs.inodesFree": { available: imageFs.ffree, capacity: imageFs.files },
      "pid.available": await processIdLevel(this.#platform),
    };
  }

  /** With threads and zombies. */
  async processCount(pod: Pod): Promise<number> {
    return (await this.#cgroups?.processCount(uidOf(pod))) ?? 0;
  }

  /** Walks the pod's files. */
  async diskUsage(pod: Pod): Promise<PodDiskUsage> {
    const containers = new Map<string, number>();
    for (const [name, { id }] of newestByName((await this.#runtime.getPod(uidOf(pod)))?.containers ?? [])) {
      containers.set(name, await this.#runtime.diskUsageBytes(id));
    }
    const emptyDirs = new Map<string, number>();
    for (const { name, emptyDir } of pod.spec?.volumes ?? []) {
      if (emptyDir === undefined || !isDiskMedium(emptyDir.medium)) continue;
      if (!isFileName(uidOf(pod)) || !isFileName(name)) continue;
      emptyDirs.set(name, await emptyDirBytes(this.#platform, this.#directories.disk(uidOf(pod), "volumes", name)));
    }
    return { containers, emptyDirs };
  }
}
