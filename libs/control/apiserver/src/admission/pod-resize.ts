// PodResizeValidator: rejects a resize that the pod's node could never grant.
import { findResource } from "@triarch/api";
import type { ResourceStore } from "@triarch/api-storage";
import { addTo, amounts, forbiddenRequest, podRequests, StatusError, type Node, type Pod } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { readFresh } from "../identity/bound-objects.ts";
import type { AdmissionPlugin } from "./admission.ts";

interface Obstacle {
  /** The cause in the Status, by which autoscalers recognize it. */
  readonly reason: "NodeCapacity" | "UnsupportedPlatform";
  readonly message: string;
}

export function podResize(store: ResourceStore): AdmissionPlugin {
  const nodes = assertDefined(findResource("", "v1", "nodes"), "nodes are not served");
  return {
    name: "PodResizeValidator",
    validateUpdate: async ({ resource, subresource }, next, old) => {
      if (resource.group !== "" || resource.resource !== "pods" || subresource !== "resize") return;
      const [pod, before] = [next as Pod, old as Pod];
      const nodeName = pod.spec?.nodeName ?? "";
      if (nodeName === "" || pod.metadata?.generation === before.metadata?.generation) return;
      const node = (await readFresh(store, nodes, "", nodeName)) as Node | undefined;
      const obstacle = node && obstacleOn(node, pod);
      if (obstacle === undefined) return;
      const status = forbiddenRequest(resource, pod.metadata?.name ?? "", obstacle.message);
      throw new StatusError({ ...status, details: { ...status.details, causes: [{ reason: obstacle.reason }] } });
    },
  };
}

/** What the Node does not report is left to its kubelet. */
function obstacleOn(node: Node, pod: Pod): Obstacle | undefined {
  const allocatable = amounts(node.status?.allocatable);
  const podLevel = new Map(amounts(pod.spec?.resources?.requests));
  addTo(podLevel, new Map([...amounts(pod.spec?.overhead)].filter(([name]) => podLevel.has(name))));
  const requests = new Map([...podRequests(pod), ...podLevel]);
  const shortages = ["cpu", "memory"]
    .filter((name) => (requests.get(name) ?? 0) > (allocatable.get(name) ?? Infinity))
    .map((name) => `${name}, requested: ${requests.get(name)}, allocatable: ${allocatable.get(name)}`);
  if (shortages.length > 0)
    return {
      reason: "NodeCapacity",
      message: `node didn't have enough allocatable resources: ${shortages.join("; ")}`,
    };
  const { name, labels } = node.metadata ?? {};
  const os = labels?.["kubernetes.io/os"] ?? "linux";
  if (os === "linux") return undefined;
  return {
    reason: "UnsupportedPlatform",
    message: `pod resize is only supported on linux nodes, node "${name}" is "${os}"`,
  };
}
