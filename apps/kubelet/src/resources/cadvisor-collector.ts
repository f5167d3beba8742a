// Reads the cgroups of the node's containers and pods when a client requests them, and never otherwise.
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Pod } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import type { ContainerProcess, NodeRuntime } from "@triarch/cri";
import { cgroupName, KernelStats, parentCgroup, type CgroupPaths } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { containerNamed, statusNamed, uidOf } from "../model/pod-containers.ts";
import { cadvisorMetrics, type MeasuredCgroup } from "./cadvisor-report.ts";
import type { MemoryDetails } from "./usage-reports.ts";

/** Requests within this time of a collection get its result. */
export const collectionCacheMs = 2_000;
/** The host's ends of the pods' interfaces. Their names change with every pod, and their traffic is the pods' own. */
const podSideInterface = /^(veth|cali|lxc)/;
const unlabelled = { container: "", image: "", name: "", namespace: "", pod: "" } as const;

export interface CadvisorOptions {
  readonly runtime: Pick<NodeRuntime, "processes" | "simulated">;
  readonly pods: () => readonly Pod[];
  readonly clock: Clock;
  readonly kernel?: KernelStats;
}

export class CadvisorCollector {
  readonly #platform: Platform;
  readonly #options: CadvisorOptions;
  readonly #kernel: KernelStats;
  #collection: Promise<string> | undefined;
  /** Infinity while the collection is in flight. */
  #expiresAtMs = 0;

  constructor(platform: Platform, options: CadvisorOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#kernel = options.kernel ?? new KernelStats({ platform });
  }

  /** Concurrent requests share one collection. @throws Error if the runtime does not respond */
  text(): Promise<string> {
    const { clock } = this.#options;
    if (this.#collection !== undefined && clock.monotonicMs() < this.#expiresAtMs) return this.#collection;
    this.#expiresAtMs = Infinity;
    this.#collection = this.#collect().finally(() => (this.#expiresAtMs = clock.monotonicMs() + collectionCacheMs));
    return this.#collection;
  }

  /** For /stats/summary. */
  async memoryDetails(): Promise<MemoryDetails> {
    const { runtime } = this.#options;
    if (runtime.simulated === true) return new Map();
    const detailsOf = (paths: CgroupPaths | undefined) => {
      const { memoryBytes, rssBytes } = this.#kernel.cgroup(paths ?? new Map());
      return { usageBytes: memoryBytes, rssBytes };
    };
    const details = new Map([["", detailsOf(this.#kernel.rootCgroup())]]);
    for (const { id, pid } of (await runtime.processes?.()) ?? [])
      details.set(id, detailsOf(this.#kernel.containerCgroup(pid, id)));
    return details;
  }

  async #collect(): Promise<string> {
    const { runtime, clock } = this.#options;
    const processes = (await runtime.processes?.()) ?? [];
    const pods = new Map(this.#options.pods().map((pod) => [uidOf(pod), pod]));
    const cgroups = runtime.simulated === true ? [] : [this.#machine()];
    for (const [uid, containers] of Map.groupBy(processes, ({ pod }) => pod.uid)) {
      const pod = pods.get(uid);
      if (pod !== undefined) cgroups.push(...this.#pod(pod, containers));
      // Probes and status updates need not wait for a whole node's reads.
      await nextTurn();
    }
    return cadvisorMetrics({
      atMs: clock.nowMs(),
      cpuCores: this.#platform.os.cpus().length,
      memoryBytes: this.#platform.os.totalmem(),
      cgroups,
    });
  }

  #machine(): MeasuredCgroup {
    return {
      labels: { ...unlabelled, id: "/" },
      stats: this.#kernel.cgroup(this.#kernel.rootCgroup()),
      interfaces: this.#kernel
        .interfaces(this.#platform.process.pid)
        .filter(({ name }) => !podSideInterface.test(name)),
    };
  }

  #pod(pod: Pod, processes: readonly ContainerProcess[]): MeasuredCgroup[] {
    const kernel = this.#kernel;
    const { namespace = "", name: podName = "" } = pod.metadata ?? {};
    const running = processes.flatMap((container) => {
      const paths = kernel.containerCgroup(container.pid, container.id);
      return paths === undefined ? [] : [{ ...container, paths }];
    });
    const [first] = running;
    if (first === undefined) return [];
    const containers = running.map(({ id, name, paths, startedAtMs }): MeasuredCgroup => {
      const image = statusNamed(pod, name)?.image ?? containerNamed(pod, name)?.container.image ?? "";
      const labels = { container: name, id: cgroupName(paths), image, name: id, namespace, pod: podName };
      return { labels, stats: kernel.cgroup(paths), interfaces: [], startedAtMs };
    });
    // Without a cgroup of the pod, the parent is that of all the runtime's containers. systemd has `_` for `-`.
    const parent = parentCgroup(first.paths);
    const isOwn = cgroupName(parent).replaceAll("_", "-").includes(first.pod.uid);
    const own: MeasuredCgroup = {
      labels: { ...unlabelled, id: isOwn ? cgroupName(parent) : "", namespace, pod: podName },
      stats: kernel.cgroup(isOwn ? parent : new Map()),
      interfaces: pod.spec?.hostNetwork === true ? [] : kernel.interfaces(first.pid),
    };
    return [own, ...containers];
  }
}
