// The small plugins: NodeUnschedulable, NodeName, TaintToleration, NodePorts and ImageLocality.
import { heldNamespaceLabel, heldNamespaceMessage, tolerates } from "@triarch/apimachinery";
import { type FilterPlugin, normalized, type ScorePlugin, unresolvable, unschedulable } from "../framework.ts";
import type { NodeState } from "../state/node-state.ts";
import type { PodShape } from "../state/pod-shape.ts";

const cordonTaint = { key: "node.kubernetes.io/unschedulable", effect: "NoSchedule" };
const cordoned = unresolvable("node(s) were unschedulable");
const wrongName = unresolvable("node(s) didn't match the requested node name");
const tainted = unresolvable("node(s) had untolerated taint(s)");
const portTaken = unschedulable("node(s) didn't have free ports for the requested pod ports");
const imageBytesMin = 23 * 1024 * 1024;
const imageBytesPerContainerMax = 1000 * 1024 * 1024;

/** No profile can disable it, because the API server would reject the binding. A namespace's change counts as `podRemoved`. */
export const heldNamespaceFilter: FilterPlugin = ({ shape: { namespace }, cache }) =>
  cache.namespaceLabels.get(namespace)?.[heldNamespaceLabel] === undefined
    ? undefined
    : unresolvable(heldNamespaceMessage(namespace), "podRemoved");

/** Rejects cordoned nodes. */
export const cordonFilter: FilterPlugin = ({ shape }) =>
  tolerates(shape.spec.tolerations ?? [], cordonTaint)
    ? undefined
    : (node) => (node.unschedulable ? cordoned : undefined);

/** Rejects all nodes but the one in `spec.nodeName`, if that is set. */
export const nodeNameFilter: FilterPlugin = ({ pod }) => {
  const name = pod.spec?.nodeName ?? "";
  return name === "" ? undefined : (node) => (node.name === name ? undefined : wrongName);
};

/** Rejects nodes with a taint that the pod does not tolerate. */
export const taintFilter: FilterPlugin =
  ({ shape }) =>
  (node) =>
    toleratesNode(shape, node) ? undefined : tainted;

/** Whether the pod tolerates the node's NoSchedule and NoExecute taints. */
export function toleratesNode({ spec }: PodShape, node: NodeState): boolean {
  return node.taints.every((taint) => taint.effect === "PreferNoSchedule" || tolerates(spec.tolerations ?? [], taint));
}

/** Prefers nodes with fewer untolerated PreferNoSchedule taints. */
export const taintScores: ScorePlugin = ({ shape }, nodes) => {
  const tolerations = shape.spec.tolerations ?? [];
  const counts = nodes.map(({ taints }) =>
    taints.reduce(
      (sum, taint) => sum + Number(taint.effect === "PreferNoSchedule" && !tolerates(tolerations, taint)),
      0,
    ),
  );
  return normalized(counts).map((score) => 100 - score);
};

/** Rejects nodes on which one of the pod's host ports is in use. */
export const portFilter: FilterPlugin = ({ shape: { hostPorts } }) => {
  if (hostPorts.length === 0) return undefined;
  return (node) => (node.hostPorts.conflictsWith(hostPorts) ? portTaken : undefined);
};

/** Prefers nodes that have the images. A rare image counts less, so that pods do not pile up on its few nodes. */
export const imageScores: ScorePlugin = ({ shape, cache }, nodes) => {
  const present = shape.images.flatMap((name) => {
    const image = cache.image(name);
    return image === undefined
      ? []
      : [{ name, bytes: Math.trunc(image.sizeBytes * (image.nodes / cache.nodes.length)) }];
  });
  const bytesMax = imageBytesPerContainerMax * shape.images.length;
  return nodes.map((node) => {
    const total = present.reduce((sum, { name, bytes }) => sum + (node.imageBytes.has(name) ? bytes : 0), 0);
    if (total <= imageBytesMin) return 0;
    return Math.trunc((100 * (Math.min(bytesMax, total) - imageBytesMin)) / (bytesMax - imageBytesMin));
  });
};
