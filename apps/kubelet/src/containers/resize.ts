// In-place resize. The spec holds the desired resources, the status those in force, and the node decides whether the
// difference fits. Pure.
import { amounts, type Container, type Pod, type ResourceRequirements } from "@triarch/apimachinery";
import type { ContainerRecord } from "@triarch/cri";
import { containerResources } from "./container-resources.ts";
import { allContainers, statusNamed } from "../model/pod-containers.ts";

const resizable = ["cpu", "memory"];

/** The pod with the resources that its status reports; undefined if they are those of the spec. */
export function beforeResize(pod: Pod): Pod | undefined {
  const reported = ({ name }: Container): ResourceRequirements | undefined => statusNamed(pod, name)?.resources;
  const isResized = (container: Container): boolean =>
    reported(container) !== undefined && changedResources(container.resources, reported(container)).length > 0;
  const { resources } = pod.status ?? {};
  const podLevel = resources !== undefined && changedResources(pod.spec?.resources, resources).length > 0;
  if (pod.spec === undefined || !(podLevel || allContainers(pod).some(({ container }) => isResized(container))))
    return undefined;
  const revert = (container: Container): Container =>
    isResized(container) ? { ...container, resources: reported(container) ?? {} } : container;
  const { containers, initContainers = [] } = pod.spec;
  return {
    ...pod,
    spec: {
      ...pod.spec,
      ...(podLevel && { resources }),
      containers: containers.map(revert),
      initContainers: initContainers.map(revert),
    },
  };
}

/** Stored with a container, to tell later which resources it was created with, and in which restart round. */
export function resourcesAnnotation({ resources = {} }: Container, round = 0, pod?: Pod): string {
  const podLimits = pod?.spec?.resources?.limits;
  return JSON.stringify({ ...resources, podLimits, round: round === 0 ? undefined : round });
}

interface CreatedWith extends ResourceRequirements {
  readonly podLimits?: ResourceRequirements["limits"];
}

/** A container without a limit of its own runs under the pod's, so a change of that limit resizes it too. */
function withInheritedLimits(own: ResourceRequirements | undefined, podLimits: CreatedWith["podLimits"]) {
  return { ...own, limits: { ...podLimits, ...own?.limits } };
}

/** cgroup v2 accepts a limit below the usage and kills the container. @throws Error unless the limit is safe */
export function requireAboveUsage(limitBytes: number, usedBytes: number | undefined): void {
  if (usedBytes === undefined) throw new Error("cannot lower the memory limit while the usage is unknown");
  if (usedBytes >= limitBytes) {
    throw new Error(`cannot lower the memory limit (${limitBytes}) below current usage (${usedBytes})`);
  }
}

/** What a running container needs in order to have the resources of its spec. */
export function resizeStep(container: Container, record: ContainerRecord, pod?: Pod): "restart" | "update" | undefined {
  if (record.resources === undefined) return undefined;
  const createdWith = JSON.parse(record.annotation ?? resourcesAnnotation(container)) as CreatedWith;
  const podLimits = pod?.spec?.resources?.limits;
  const changed = changedResources(
    withInheritedLimits(container.resources, podLimits),
    withInheritedLimits(createdWith, createdWith.podLimits ?? podLimits),
  );
  const needsRestart = container.resizePolicy?.some(
    ({ resourceName, restartPolicy }) => restartPolicy === "RestartContainer" && changed.includes(resourceName),
  );
  if (needsRestart === true) return "restart";
  const wanted = containerResources(container, pod);
  // Without the cpu controller, Docker drops the weight that every container is given, and does so again at each update.
  const { cpuShares = wanted.cpuShares } = record.resources;
  if (cpuShares !== wanted.cpuShares) return "update";
  const fields = ["cpuQuotaMicros", "memoryLimitBytes"] as const;
  // The runtime cannot lift a limit, and the API does not allow removing one.
  return fields.some((field) => wanted[field] !== undefined && wanted[field] !== record.resources?.[field])
    ? "update"
    : undefined;
}

function changedResources(left: ResourceRequirements | undefined, right: ResourceRequirements | undefined): string[] {
  return resizable.filter((name) =>
    (["requests", "limits"] as const).some(
      (side) => amounts(left?.[side]).get(name) !== amounts(right?.[side]).get(name),
    ),
  );
}
