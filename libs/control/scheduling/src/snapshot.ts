// An immutable description of a cluster, the input of `schedule`. CPU is in millicores, other resources in units.
import type { Amounts, Node, Pod, Service } from "@triarch/apimachinery";
import { NodeState } from "./state/node-state.ts";
import { compileShape, shapeKey } from "./state/pod-shape.ts";

export interface NodeInfo {
  readonly node: Node;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly pods: readonly Pod[];
  readonly allocatable: Amounts;
  /** Sum over the pods. */
  readonly requested: Amounts;
  /** The same with a floor for containers that request no CPU or memory. */
  readonly requestedForSpreading: Amounts;
  readonly imageBytes: ReadonlyMap<string, number>;
}

export interface Snapshot {
  readonly nodes: readonly NodeInfo[];
  readonly services: readonly Service[];
  /** Labels of namespaces, for affinity terms that select namespaces. */
  readonly namespaceLabels: ReadonlyMap<string, Readonly<Record<string, string>>>;
}

/** Groups the pods by node, leaving out unbound and ended ones. */
export function buildSnapshot(input: {
  readonly nodes: readonly Node[];
  readonly pods: readonly Pod[];
  readonly services: readonly Service[];
  readonly namespaceLabels?: ReadonlyMap<string, Readonly<Record<string, string>>>;
}): Snapshot {
  const byNode = new Map<string, Pod[]>();
  for (const pod of input.pods) {
    const name = pod.spec?.nodeName;
    if (name === undefined || name === "" || hasEnded(pod)) continue;
    const list = byNode.get(name);
    if (list === undefined) byNode.set(name, [pod]);
    else list.push(pod);
  }
  return {
    nodes: input.nodes.map((node) => nodeInfo(node, byNode.get(node.metadata?.name ?? "") ?? [])),
    services: input.services,
    namespaceLabels: input.namespaceLabels ?? new Map(),
  };
}

/** An ended pod no longer occupies its node. */
export function hasEnded(pod: Pod): boolean {
  return pod.status?.phase === "Succeeded" || pod.status?.phase === "Failed";
}

function nodeInfo(node: Node, pods: readonly Pod[]): NodeInfo {
  const state = new NodeState(node.metadata?.name ?? "");
  state.update(node);
  for (const pod of pods)
    state.account({ key: "", pod, shape: compileShape(pod, shapeKey(pod)), node: state, arrival: 0 }, 1);
  return {
    node,
    name: state.name,
    labels: state.labels,
    pods,
    allocatable: state.totals("allocatable"),
    requested: state.totals("requested"),
    requestedForSpreading: state.totals("scoringRequested"),
    imageBytes: state.imageBytes,
  };
}
