// The periodic work on running containers: their usage, and the rotation of their logs.
import type { ContainerProcess, ContainerUsage } from "@triarch/cri";
import { unlessMissing, type Connection } from "./api/connection.ts";
import { containerStates } from "./api/messages.ts";
import { cri } from "./api/methods.ts";
import { nodeLabels, podOf, type NodeLabels } from "./labels.ts";
import { rotateLog } from "./logs/log-files.ts";
import { toMs } from "./records.ts";

type Running = Omit<ContainerUsage, "cpuNanos" | "workingSetBytes"> & { readonly logPath: string };

export class RunningContainers {
  readonly #connection: Connection;
  readonly #labels: Readonly<Record<string, string>>;
  /** By id; only containers that ran at the last list. */
  #known = new Map<string, Running>();
  /** By id, as of the last `processes`. 0: the runtime reports none. */
  #pids = new Map<string, number>();

  constructor(connection: Connection, node: NodeLabels) {
    this.#connection = connection;
    this.#labels = nodeLabels(node);
  }

  async usage(): Promise<readonly ContainerUsage[]> {
    const running = await this.#list();
    if (running.size === 0) return [];
    const { items } = await this.#connection.call(cri.listContainerStats, { filter: { labels: this.#labels } });
    return items.flatMap(({ attributes, cpu, memory }) => {
      const container = running.get(attributes?.id ?? "");
      if (container === undefined || memory?.workingSetBytes === undefined) return [];
      const { id, pod, name, startedAtMs } = container;
      const measured = { cpuNanos: cpu?.usageNanos?.value ?? 0, workingSetBytes: memory.workingSetBytes.value };
      return [{ id, pod, name, startedAtMs, ...measured }];
    });
  }

  async processes(): Promise<readonly ContainerProcess[]> {
    const pids = new Map<string, number>();
    const processes: ContainerProcess[] = [];
    for (const { id, pod, name, startedAtMs } of (await this.#list()).values()) {
      const pid = this.#pids.get(id) ?? (await this.#pidOf(id));
      pids.set(id, pid);
      if (pid > 0) processes.push({ id, pod, name, startedAtMs, pid });
    }
    this.#pids = pids;
    return processes;
  }

  /** One log that cannot be rotated does not hold up the others. @throws the first error */
  async rotateLogs(): Promise<void> {
    const rotations = [...(await this.#list()).values()].map(({ id, logPath }) =>
      rotateLog(logPath, () => this.#connection.call(cri.reopenLog, { id })),
    );
    await Promise.allSettled(rotations);
    await Promise.all(rotations);
  }

  async #list(): Promise<ReadonlyMap<string, Running>> {
    const filter = { labels: this.#labels, state: { value: containerStates.running } };
    const running = new Map<string, Running>();
    for (const { id } of (await this.#connection.call(cri.listContainers, { filter })).items) {
      const container = this.#known.get(id) ?? (await this.#read(id));
      if (container !== undefined) running.set(id, container);
    }
    return (this.#known = running);
  }

  /** CRI has no field for it. containerd and CRI-O put it into the verbose status. */
  async #pidOf(id: string): Promise<number> {
    const response = await unlessMissing(this.#connection.call(cri.containerStatus, { id, verbose: true }));
    return (JSON.parse(response?.info["info"] ?? "{}") as { readonly pid?: number }).pid ?? 0;
  }

  async #read(id: string): Promise<Running | undefined> {
    const status = (await unlessMissing(this.#connection.call(cri.containerStatus, { id })))?.status;
    if (status === undefined) return undefined;
    const { labels, metadata, startedAtNanos, logPath } = status;
    return { id, pod: podOf(labels), name: metadata?.name ?? "", startedAtMs: toMs(startedAtNanos), logPath };
  }
}
