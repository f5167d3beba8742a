// Resource usage of a node's containers.
import { json } from "node:stream/consumers";
import { type ContainerProcess, type ContainerUsage, logSizeBytes } from "@triarch/cri";
import { systemPlatform } from "@triarch/platform";
import { cgroupReader } from "./cgroup-usage.ts";
import { killAsGroup, membershipOf } from "./container-process.ts";
import type { Engine } from "./engine.ts";
import { labelNames, nodeFilter, podOf, type NodeLabels } from "./labels.ts";

interface Running {
  readonly process: ContainerProcess;
  readonly read: () => ContainerUsage;
}

export class UsageReader {
  readonly #engine: Engine;
  readonly #node: NodeLabels;
  /** By container id; only running containers. */
  #running = new Map<string, Running>();

  constructor(engine: Engine, node: NodeLabels) {
    this.#engine = engine;
    this.#node = node;
  }

  async usage(): Promise<readonly ContainerUsage[]> {
    return (await this.#list()).flatMap(({ read }) => {
      try {
        return [read()];
      } catch {
        return []; // The container exited after the list.
      }
    });
  }

  async processes(): Promise<readonly ContainerProcess[]> {
    return (await this.#list()).map((running) => running.process);
  }

  async diskUsageBytes(id: string): Promise<number> {
    const response = await this.#engine.stream("measure container", `/containers/${id}/json`, { size: true });
    const { SizeRw: layerBytes = 0, LogPath: log } = (await json(response)) as { SizeRw?: number; LogPath: string };
    return layerBytes + (await logSizeBytes(log, { platform: systemPlatform }));
  }

  async #list(): Promise<readonly Running[]> {
    const listed = await this.#engine.list([...nodeFilter(this.#node), `${labelNames.kind}=container`], false);
    const running = new Map<string, Running>();
    for (const { Id: id } of listed) {
      const container = this.#running.get(id) ?? (await this.#inspect(id));
      if (container !== undefined) running.set(id, container);
    }
    this.#running = running;
    return [...running.values()];
  }

  async #inspect(id: string): Promise<Running | undefined> {
    const info = await this.#engine.inspect(id);
    const membership = await membershipOf(id, info?.State.Pid);
    if (info === undefined || membership === undefined) return undefined;
    const readCgroup = cgroupReader(membership);
    const { Labels: labels } = info.Config;
    const identity = { id, pod: podOf(labels), name: labels[labelNames.container] ?? "" };
    const startedAtMs = Date.parse(info.State.StartedAt);
    const read = (): ContainerUsage => {
      // systemd resets this when it reloads, and a container of an earlier release never had it.
      void killAsGroup(membership);
      return { ...identity, startedAtMs, ...readCgroup() };
    };
    return { process: { ...identity, startedAtMs, pid: info.State.Pid }, read };
  }
}
