// One pod's cgroup. It has the pod's CPU weight and its pod-level limits; each container's own limits apply inside it.
import { deepEqual, type Pod } from "@triarch/apimachinery";
import type { ContainerResources } from "@triarch/cri";
import { ConfigError } from "../containers/config-source.ts";
import { hasPodResources, podCgroupResources } from "../containers/container-resources.ts";
import { requireAboveUsage } from "../containers/resize.ts";
import { uidOf } from "../model/pod-containers.ts";
import type { PodContext } from "./pod-context.ts";

export class PodCgroup {
  readonly #context: Pick<PodContext, "cgroups" | "runtime" | "logger">;
  /** Undefined until this kubelet has written the cgroup. */
  #applied: ContainerResources | undefined;

  constructor(context: Pick<PodContext, "cgroups" | "runtime" | "logger">) {
    this.#context = context;
  }

  /** Whether pod-level resources are waiting to be applied. */
  isOutdated(pod: Pod): boolean {
    return hasPodResources(pod) && !deepEqual({ ...this.#applied }, { ...podCgroupResources(pod) });
  }

  /** @returns the cgroup parent. @throws Error if pod-level resources cannot be applied */
  async apply(pod: Pod): Promise<string | undefined> {
    const { cgroups, runtime, logger } = this.#context;
    const wanted = podCgroupResources(pod);
    try {
      if (cgroups === undefined && runtime.simulated !== true && hasPodResources(pod)) {
        throw new ConfigError("pod-level resources need a runtime that reports its cgroup driver");
      }
      if (cgroups !== undefined && wanted.memoryLimitBytes !== undefined && this.#lowersMemory(pod, wanted)) {
        requireAboveUsage(wanted.memoryLimitBytes, await cgroups.workingSetBytes(uidOf(pod)));
      }
      await cgroups?.apply(uidOf(pod), wanted);
      this.#applied = wanted;
    } catch (error) {
      if (hasPodResources(pod)) throw error;
      // Only the weight is lost, and the containers' own limits still apply.
      logger.warn({ pod: pod.metadata?.name, error: String(error) }, "failed to set the CPU weight of a pod");
    }
    return cgroups?.parentOf(uidOf(pod));
  }

  /** A cgroup that cannot be removed must not keep its pod from ending. */
  async remove(uid: string): Promise<void> {
    const { cgroups, logger } = this.#context;
    await cgroups?.remove(uid).catch((error: unknown) => {
      logger.warn({ uid, error: String(error) }, "failed to remove the cgroup of a pod");
    });
  }

  /** After the kubelet's restart, the status tells what is in force. */
  #lowersMemory(pod: Pod, { memoryLimitBytes = Infinity }: ContainerResources): boolean {
    const reported = { spec: { containers: [], ...pod.spec, resources: pod.status?.resources ?? {} } };
    return memoryLimitBytes < ((this.#applied ?? podCgroupResources(reported)).memoryLimitBytes ?? Infinity);
  }
}
