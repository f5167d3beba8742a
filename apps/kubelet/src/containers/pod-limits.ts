// What applies to a pod as a whole: its QoS class, and the limits of its cgroup. Pure.
import { amounts, podRequests, type Amounts, type Container, type Pod } from "@triarch/apimachinery";
import type { ContainerRecord, ContainerResources } from "@triarch/cri";
import type { QosClass } from "@triarch/machine";
import { allContainers } from "../model/pod-containers.ts";
import { effectiveRequests, hasPodResources, inKernelUnits } from "./container-resources.ts";
import { hugePageResources, isHugePages } from "./huge-pages.ts";

const limitFields = ["cpuQuotaMicros", "memoryLimitBytes"] as const;

/** The API sets it, except for a static pod. */
export function qosClassOf(pod: Pod): QosClass {
  const reported = pod.status?.qosClass;
  if (reported === "Guaranteed" || reported === "Burstable" || reported === "BestEffort") return reported;
  const holders = hasPodResources(pod) ? [pod.spec] : lastingContainers(pod);
  const pairs = holders.flatMap((holder) =>
    ["cpu", "memory"].map((name) => {
      const limit = amounts(holder?.resources?.limits).get(name) ?? 0;
      return { limit, request: amounts(holder?.resources?.requests).get(name) ?? limit };
    }),
  );
  if (pairs.every(({ limit, request }) => limit === 0 && request === 0)) return "BestEffort";
  return pairs.every(({ limit, request }) => limit > 0 && request === limit) ? "Guaranteed" : "Burstable";
}

/** The most that the pod's containers can use together, without overhead; undefined if one of them has no limit. */
export function podLimit(pod: Pod, resource: string): number | undefined {
  const podLevel = amounts(pod.spec?.resources?.limits).get(resource) ?? 0;
  if (podLevel > 0) return podLevel;
  const isLimited = ({ resources }: Container): boolean => (amounts(resources?.limits).get(resource) ?? 0) > 0;
  // A container that names no huge pages uses none.
  if (!isHugePages(resource) && !lastingContainers(pod).every(isLimited)) return undefined;
  // Limits add up as requests do.
  const asRequests = (containers: readonly Container[] = []): Container[] =>
    containers.map((container) => ({ ...container, resources: { requests: container.resources?.limits ?? {} } }));
  const spec = { containers: asRequests(pod.spec?.containers), initContainers: asRequests(pod.spec?.initContainers) };
  return podRequests({ spec }).get(resource);
}

/** The limits include the overhead of the pod's RuntimeClass. */
export function podCgroupResources(pod: Pod): ContainerResources {
  const overhead = amounts(pod.spec?.overhead);
  const limits: Amounts = new Map(
    ["cpu", "memory", ...hugePageResources(pod)].flatMap((resource) => {
      const limit = podLimit(pod, resource);
      return limit === undefined ? [] : [[resource, limit + (overhead.get(resource) ?? 0)]];
    }),
  );
  return inKernelUnits(effectiveRequests(pod).get("cpu") ?? 0, limits);
}

/** What a sandboxed runtime, such as gVisor or Kata, sizes its sandbox by. */
export function sandboxResources(pod: Pod): {
  resources: ContainerResources;
  overhead: ContainerResources | undefined;
} {
  const overhead = amounts(pod.spec?.overhead);
  return {
    resources: podCgroupResources({ spec: { containers: [], ...pod.spec, overhead: {} } }),
    overhead: overhead.size === 0 ? undefined : inKernelUnits(overhead.get("cpu") ?? 0, overhead),
  };
}

/**
 * What the pod's cgroup should have now. A limit rises before the containers' do, and falls only after theirs have:
 * cgroup v1 rejects a CPU quota below a child's, and a container that is about to restart still uses its memory.
 * An absent limit stays as it is.
 */
export function podCgroupTarget(pod: Pod, running: readonly ContainerRecord[]): ContainerResources {
  const target: { -readonly [Field in keyof ContainerResources]: ContainerResources[Field] } = podCgroupResources(pod);
  const own = new Map(lastingContainers(pod).map((container) => [container.name, container]));
  for (const field of limitFields) {
    const wanted = target[field];
    if (wanted === undefined) continue;
    const isPodLevel = inKernelUnits(0, amounts(pod.spec?.resources?.limits))[field] !== undefined;
    let limit = wanted;
    for (const { name, resources } of running) {
      // An ephemeral container has no limit, except a pod-level one.
      if (resources === undefined || !(isPodLevel || own.has(name))) continue;
      const inForce = resources[field] ?? Infinity;
      const desired = inKernelUnits(0, amounts(own.get(name)?.resources?.limits))[field] ?? 0;
      limit = isPodLevel ? Math.max(limit, inForce) : limit + Math.max(0, inForce - desired);
    }
    if (limit === Infinity) delete target[field];
    else target[field] = limit;
  }
  return target;
}

function lastingContainers(pod: Pod): readonly Container[] {
  return allContainers(pod).flatMap(({ container, role }) => (role === "ephemeral" ? [] : [container]));
}
