// Requests and limits in the kernel's units. Pure.
import { amounts, type Container, type Pod } from "@triarch/apimachinery";
import type { ContainerResources } from "@triarch/cri";
import { allContainers } from "../model/pod-containers.ts";

const sharesPerCpu = 1024;
const sharesMin = 2;
const sharesMax = 262_144;
/** Per millicore, of a period of 100 ms. */
const quotaMicrosPerMilli = 100;
/** The kernel accepts no smaller quota. */
const quotaMicrosMin = 1_000;
const guaranteedOomScore = -997;
const bestEffortOomScore = 1000;

export function containerResources({ resources }: Container): ContainerResources {
  const limits = amounts(resources?.limits);
  const cpuRequest = amounts(resources?.requests).get("cpu") ?? limits.get("cpu") ?? 0;
  const quota = (limits.get("cpu") ?? 0) * quotaMicrosPerMilli;
  const memory = limits.get("memory") ?? 0;
  return {
    cpuShares: Math.min(sharesMax, Math.max(sharesMin, Math.floor((cpuRequest * sharesPerCpu) / 1000))),
    ...(quota > 0 ? { cpuQuotaMicros: Math.max(quotaMicrosMin, quota) } : {}),
    ...(memory > 0 ? { memoryLimitBytes: memory } : {}),
  };
}

/** The most that the pod's containers can use together; undefined if one of them has no limit. */
export function podLimit(pod: Pod, resource: string): number | undefined {
  let [sum, initMax] = [0, 0];
  for (const { container, role } of allContainers(pod).filter(({ role }) => role !== "ephemeral")) {
    const limit = amounts(container.resources?.limits).get(resource) ?? 0;
    if (limit === 0) return undefined;
    if (role === "init") initMax = Math.max(initMax, limit);
    else sum += limit;
  }
  return Math.max(sum, initMax);
}

/** The kernel kills BestEffort containers first, then Burstable ones that request little memory. */
export function oomScoreAdjust(pod: Pod, container: Container, nodeMemoryBytes: number): number {
  const qosClass = pod.status?.qosClass;
  if (qosClass === "Guaranteed" || pod.spec?.priorityClassName === "system-node-critical") return guaranteedOomScore;
  if (qosClass === "BestEffort") return bestEffortOomScore;
  const requestOf = ({ resources }: Container): number => amounts(resources?.requests).get("memory") ?? 0;
  // A sidecar must not be killed before the containers that it serves.
  const isSidecar = pod.spec?.initContainers?.includes(container) === true && container.restartPolicy === "Always";
  const floor = isSidecar ? Math.min(...(pod.spec?.containers ?? []).map(requestOf)) : 0;
  const score = 1000 - Math.floor((1000 * Math.max(floor, requestOf(container))) / nodeMemoryBytes);
  return Math.min(bestEffortOomScore - 1, Math.max(1000 + guaranteedOomScore, score));
}
