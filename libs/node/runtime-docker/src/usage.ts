// Resource usage of a node's containers.
import { stat } from "node:fs/promises";
import { json } from "node:stream/consumers";
import type { ContainerUsage } from "@triarch/cri";
import { cgroupReader } from "./cgroup-usage.ts";
import { killAsGroup, membershipOf } from "./container-process.ts";
import type { Engine } from "./engine.ts";
import { labelNames, nodeFilter, podOf, type NodeLabels } from "./labels.ts";

export class UsageReader {
  readonly #engine: Engine;
  readonly #node: NodeLabels;
  /** By container id; only running containers. */
  #readers = new Map<string, () => ContainerUsage>();

  constructor(engine: Engine, node: NodeLabels) {
    this.#engine = engine;
    this.#node = node;
  }

  async usage(): Promise<readonly ContainerUsage[]> {
    const running = await this.#engine.list([...nodeFilter(this.#node), `${labelNames.kind}=container`], false);
    const readers = new Map<string, () => ContainerUsage>();
    for (const { Id: id } of running) {
      const reader = this.#readers.get(id) ?? (await this.#reader(id));
      if (reader !== undefined) readers.set(id, reader);
    }
    this.#readers = readers;
    return [...readers.values()].flatMap((read) => {
      try {
        return [read()];
      } catch {
        return []; // The container exited after the list.
      }
    });
  }

  async diskUsageBytes(id: string): Promise<number> {
    const response = await this.#engine.stream("measure container", `/containers/${id}/json`, { size: true });
    const { SizeRw: layerBytes = 0, LogPath: log } = (await json(response)) as { SizeRw?: number; LogPath: string };
    const logs = await Promise.all([log, `${log}.1`].map((file) => stat(file).catch(() => undefined)));
    return logs.reduce((sum, file) => sum + (file?.size ?? 0), layerBytes);
  }

  async #reader(id: string): Promise<(() => ContainerUsage) | undefined> {
    const info = await this.#engine.inspect(id);
    const membership = await membershipOf(id, info?.State.Pid);
    if (info === undefined || membership === undefined) return undefined;
    const read = cgroupReader(membership);
    const { Labels: labels } = info.Config;
    const identity = { id, pod: podOf(labels), name: labels[labelNames.container] ?? "" };
    const startedAtMs = Date.parse(info.State.StartedAt);
    return () => {
      // systemd resets this when it reloads, and a container of an earlier release never had it.
      void killAsGroup(membership);
      return { ...identity, startedAtMs, ...read() };
    };
  }
}
