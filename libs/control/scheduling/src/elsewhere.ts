// Whether a pod's successor could run on another node. Node failover, the forecast and `status` all take it from here,
// and it is decided by the scheduler's own filters for nodes and volumes.
import type { Node, PersistentVolume, Pod, PodSpec } from "@triarch/apimachinery";
import { matchesNodeSelector, selectsNode } from "./plugins/node-affinity.ts";
import { hostnameLabel } from "./state/labels.ts";

export interface Whereabouts {
  /** The pod's node. */
  readonly node: Node;
  /** Called only if the pod's constraints name that node. */
  readonly allNodes: () => readonly Node[];
  readonly volumes: readonly PersistentVolume[];
  /** Of the pod's controller, if that is known. */
  readonly template: PodSpec | undefined;
}

/** No node can have this name. */
const anotherName = "(another node)";

/**
 * Capacity and taints do not count, and neither does the lack of a second node with the same labels: those can change
 * while a successor is pending, and a pool adds machines for it.
 */
export function canRunElsewhere(pod: Pod, { node, allNodes, volumes, template }: Whereabouts): boolean {
  if (isPinnedByName(pod, template)) return false;
  if ((template?.nodeName ?? "") !== "") return true;
  const { name = "", labels = {} } = node.metadata ?? {};
  const fits = (other: { readonly name: string; readonly labels: Readonly<Record<string, string>> }): boolean =>
    selectsNode({ spec: pod.spec ?? { containers: [] } }, other) &&
    volumes.every(({ spec }) => matchesNodeSelector(spec?.nodeAffinity?.required, other));
  // A label that has been removed since does not tie the pod to this node.
  if (!fits({ name, labels })) return true;
  const ownNames = [name, labels[hostnameLabel]];
  const renamed = Object.entries(labels).map(([key, value]) => [key, ownNames.includes(value) ? anotherName : value]);
  if (fits({ name: anotherName, labels: Object.fromEntries(renamed) as Record<string, string> })) return true;
  return allNodes().some(
    ({ metadata }) => metadata?.name !== name && fits({ name: metadata?.name ?? "", labels: metadata?.labels ?? {} }),
  );
}

/**
 * Whether its controller creates each successor with the `nodeName` of its node. Without a template, that shows only on a node that is lost: a
 * binding and a kubelet each give a pod a condition.
 */
export function isPinnedByName({ spec, status }: Pod, template: PodSpec | undefined): boolean {
  if (template !== undefined) return template.nodeName === spec?.nodeName;
  return status?.phase === "Pending" && (status.conditions ?? []).length === 0;
}
