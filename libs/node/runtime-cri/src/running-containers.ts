// The periodic work on running containers: their usage, and the rotation of their logs.
import { relative } from "node:path";
import type { ContainerProcess, ContainerUsage, LogLimits } from "@triarch/cri";
import { KernelStats } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { unlessMissing, type Connection } from "./api/connection.ts";
import { containerStates } from "./api/messages.ts";
import { cri } from "./api/methods.ts";
import { nodeLabels, podOf, type NodeLabels } from "./labels.ts";
import { rotateLog, type LogFiles } from "./logs/log-files.ts";
import { toMs } from "./records.ts";

type Measured = Pick<ContainerUsage, "cpuNanos" | "workingSetBytes">;
type Running = Omit<ContainerUsage, keyof Measured> & { readonly logPath: string };

export class RunningContainers {
  readonly #connection: Connection;
  readonly #labels: Readonly<Record<string, string>>;
  readonly #kernel = new KernelStats({ platform: systemPlatform });
  /** By id; only containers that ran at the last list. */
  #known = new Map<string, Running>();
  /** By id, as of the last list. 0: the runtime reports none. */
  #pids = new Map<string, number>();

  constructor(connection: Connection, node: NodeLabels) {
    this.#connection = connection;
    this.#labels = nodeLabels(node);
  }

  /**
   * Reads cgroups, because CRI-O walks every writable layer in each call for statistics. The runtime is asked only for
   * containers that have no cgroup on this machine, such as those of gVisor.
   */
  async usage(): Promise<readonly ContainerUsage[]> {
    const usages: ContainerUsage[] = [];
    for (const { pid, ...container } of await this.#withPids()) {
      const measured = this.#fromCgroup(container.id, pid) ?? (await this.#fromRuntime(container.id));
      if (measured !== undefined) usages.push({ ...container, ...measured });
    }
    return usages;
  }

  async processes(): Promise<readonly ContainerProcess[]> {
    return (await this.#withPids()).filter(({ pid }) => pid > 0);
  }

  /** One log that cannot be rotated does not hold up the others. @throws the first error */
  async rotateLogs(limits: LogLimits | undefined): Promise<void> {
    const rotations = [...(await this.#list()).values()].map(({ id, logPath }) =>
      rotateLog(logPath, () => this.#connection.call(cri.reopenLog, { id }), limits),
    );
    await Promise.allSettled(rotations);
    await Promise.all(rotations);
  }

  /** The next rotation then makes the runtime open a log that is missing. */
  async repairLogs(logs: LogFiles): Promise<void> {
    for (const { id, pod, name, logPath } of (await this.#list()).values()) {
      await logs.prepare(pod, name);
      await logs.link(pod, { id, name, logPath: relative(logs.podDirectory(pod), logPath) });
    }
  }

  #fromCgroup(id: string, pid: number): Measured | undefined {
    const paths = this.#kernel.containerCgroup(pid, id);
    if (paths === undefined) return undefined;
    const { cpuSeconds, workingSetBytes } = this.#kernel.cgroup(paths);
    if (cpuSeconds === undefined || workingSetBytes === undefined) return undefined;
    return { cpuNanos: Math.round(cpuSeconds * 1e9), workingSetBytes };
  }

  /** Undefined if the container has exited. */
  async #fromRuntime(id: string): Promise<Measured | undefined> {
    const filter = { id, labels: this.#labels };
    const [{ cpu, memory } = {}] = (await this.#connection.call(cri.listContainerStats, { filter })).items;
    if (memory?.workingSetBytes === undefined) return undefined;
    return { cpuNanos: cpu?.usageNanos?.value ?? 0, workingSetBytes: memory.workingSetBytes.value };
  }

  async #withPids(): Promise<readonly ContainerProcess[]> {
    const containers: ContainerProcess[] = [];
    for (const { id, pod, name, startedAtMs } of (await this.#list()).values())
      containers.push({ id, pod, name, startedAtMs, pid: this.#pids.get(id) ?? (await this.#pidOf(id)) });
    this.#pids = new Map(containers.map(({ id, pid }) => [id, pid]));
    return containers;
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
