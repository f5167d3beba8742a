// Resource usage of a node's containers.
import { readFile, stat } from "node:fs/promises";
import { json } from "node:stream/consumers";
import type { ContainerUsage } from "@triarch/cri";
import { cgroupReader } from "./cgroup-usage.ts";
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
    const membership = await readFile(`/proc/${info?.State.Pid}/cgroup`, "utf8").catch(() => "");
    if (info === undefined || !membership.includes(id)) return undefined;
    // A container that runs its own init system moves its first process into a child cgroup.
    const read = cgroupReader(membership.replaceAll(new RegExp(`(${id}[^/\\n]*)/.*`, "g"), "$1"));
    const { Labels: labels } = info.Config;
    const identity = { id, pod: podOf(labels), name: labels[labelNames.container] ?? "" };
    const startedAtMs = Date.parse(info.State.StartedAt);
    return () => ({ ...identity, startedAtMs, ...read() });
  }
}
