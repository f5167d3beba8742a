// The work of one decision that grows with the pod's own lists. The API limits only their bytes, and each entry is
// compared with every node or with every other shape of pod.
import type { ClusterCache } from "./state/cluster-cache.ts";
import type { PodShape } from "./state/pod-shape.ts";

/** Up to this many entries, a decision costs what any pod's does in a cluster of that size, and is never limited. */
const freeEntriesMax = 200;
/** A counter's key repeats the lists that define it. */
const stepsPerKeyEntry = 10;
/** A node's requirements are not compiled, and are tested again to explain a failure. */
const stepsPerNodeEntry = 5;

/** An upper bound. A step is one requirement tested on one node or shape. */
export function placementSteps({ spec, terms, hostPorts }: PodShape, cache: ClusterCache): number {
  const { affinity, nodeSelector = {}, tolerations = [], topologySpreadConstraints: constraints = [] } = spec;
  const { requiredDuringSchedulingIgnoredDuringExecution: required, preferredDuringSchedulingIgnoredDuringExecution } =
    affinity?.nodeAffinity ?? {};
  const preferred = (preferredDuringSchedulingIgnoredDuringExecution ?? []).map(({ preference }) => preference);
  const ofNodes =
    Object.keys(nodeSelector).length +
    tolerations.length +
    hostPorts.length +
    sum([...(required?.nodeSelectorTerms ?? []), ...preferred], ({ matchExpressions = [], matchFields = [] }) =>
      sum([...matchExpressions, ...matchFields], ({ values = [] }) => 1 + values.length / 8),
    );
  const ofTerms = sum(terms, ({ size }) => size);
  const ofConstraints = sum(
    constraints,
    ({ labelSelector: { matchLabels = {}, matchExpressions = [] } = {}, matchLabelKeys = [] }) =>
      1 + Object.keys(matchLabels).length + matchExpressions.length + matchLabelKeys.length,
  );
  if (ofNodes + ofTerms + ofConstraints <= freeEntriesMax) return 0;
  // The required affinity terms are tested together, once for each of their topologies.
  const together = terms.filter(({ kind }) => kind === "affinity");
  const ofTogether = new Set(together.map(({ topologyKey }) => topologyKey)).size * sum(together, ({ size }) => size);
  // Each constraint counts only the nodes that the pod selects, and that have the labels of all constraints.
  const ofScopes = constraints.length * (ofNodes + constraints.length);
  return (
    (ofNodes * stepsPerNodeEntry + terms.length + ofScopes) * cache.nodes.length +
    (ofTerms + ofTogether + ofConstraints) * cache.index.shapeCount +
    (ofTogether + ofScopes) * stepsPerKeyEntry
  );
}

function sum<T>(items: readonly T[], sizeOf: (item: T) => number): number {
  return items.reduce((total, item) => total + sizeOf(item), 0);
}
