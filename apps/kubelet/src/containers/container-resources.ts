// Requests and limits in the kernel's units. Pure.
import { addTo, amounts, podRequests, type Amounts, type Container, type Pod } from "@triarch/apimachinery";
import type { ContainerResources } from "@triarch/cri";
import { allContainers } from "../model/pod-containers.ts";
import { hugePageLimits } from "./huge-pages.ts";

const sharesPerCpu = 1024;
const sharesMin = 2;
const sharesMax = 262_144;
/** Per millicore, of a period of 100 ms. */
const quotaMicrosPerMilli = 100;
/** The kernel accepts no smaller quota. */
const quotaMicrosMin = 1_000;
const guaranteedOomScore = -997;
const bestEffortOomScore = 1000;

/** A container without a limit of its own gets the pod-level one, so that it can read it in its own cgroup. */
export function containerResources({ resources }: Container, pod?: Pod): ContainerResources {
  const own = amounts(resources?.limits);
  const cpuRequest = amounts(resources?.requests).get("cpu") ?? own.get("cpu") ?? 0;
  return inKernelUnits(cpuRequest, new Map([...amounts(pod?.spec?.resources?.limits), ...own]));
}

export function hasPodResources({ spec }: Pod): boolean {
  return Object.keys({ ...spec?.resources?.requests, ...spec?.resources?.limits }).length > 0;
}

/** What the pod takes from the node. A pod-level request replaces the containers' total. */
export function effectiveRequests(pod: Pod): Amounts {
  return new Map([...podRequests(pod), ...podLevelRequests(pod)]);
}

function podLevelRequests({ spec }: Pod): Amounts {
  const total = new Map(amounts(spec?.resources?.requests));
  addTo(total, new Map([...amounts(spec?.overhead)].filter(([name]) => total.has(name))));
  return total;
}

export function inKernelUnits(cpuRequest: number, limits: Amounts): ContainerResources {
  const quota = (limits.get("cpu") ?? 0) * quotaMicrosPerMilli;
  const memory = limits.get("memory") ?? 0;
  const hugePageLimitsBytes = hugePageLimits(limits);
  return {
    cpuShares: Math.min(sharesMax, Math.max(sharesMin, Math.floor((cpuRequest * sharesPerCpu) / 1000))),
    ...(quota > 0 ? { cpuQuotaMicros: Math.max(quotaMicrosMin, quota) } : {}),
    ...(memory > 0 ? { memoryLimitBytes: memory } : {}),
    ...(hugePageLimitsBytes === undefined ? {} : { hugePageLimitsBytes }),
  };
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
  // The containers share equally what the pod requests beyond their own requests.
  const unclaimed = (effectiveRequests(pod).get("memory") ?? 0) - (podRequests(pod).get("memory") ?? 0);
  const request = Math.max(floor, requestOf(container)) + unclaimed / Math.max(1, allContainers(pod).length);
  const score = 1000 - Math.floor((1000 * request) / nodeMemoryBytes);
  return Math.min(bestEffortOomScore - 1, Math.max(1000 + guaranteedOomScore, score));
}
