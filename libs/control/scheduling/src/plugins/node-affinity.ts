// NodeAffinity: node selectors and required and preferred node affinity.
import type { Labels, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm } from "@triarch/apimachinery";
import { type FilterPlugin, normalized, type ScorePlugin, unresolvable } from "../framework.ts";
import { ownLabel } from "../state/labels.ts";
import type { NodeState } from "../state/node-state.ts";
import type { PodShape } from "../state/pod-shape.ts";

type LabelledNode = Pick<NodeState, "name" | "labels">;

const mismatch = unresolvable("node(s) didn't match Pod's node affinity/selector");
const enforcedMismatch = unresolvable("node(s) didn't match scheduler-enforced node affinity");

/** Requires the pod's own selection and the profile's `addedAffinity`. */
export const nodeAffinityFilter: FilterPlugin = ({ shape, args }) => {
  const enforced = args.addedAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  if ((enforced ?? shape.spec.nodeSelector ?? shape.spec.affinity?.nodeAffinity) === undefined) return undefined;
  return (node) => {
    if (!matchesNodeSelector(enforced, node)) return enforcedMismatch;
    return selectsNode(shape, node) ? undefined : mismatch;
  };
};

/** Sums the weights of the preferred terms that a node matches. */
export const nodeAffinityScores: ScorePlugin = ({ shape, args }, nodes) => {
  const preferred = [shape.spec.affinity?.nodeAffinity, args.addedAffinity].flatMap(
    (affinity) => affinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [],
  );
  if (preferred.length === 0) return undefined;
  return normalized(
    nodes.map((node) =>
      preferred.reduce((sum, { preference, weight }) => sum + (matchesTerm(preference, node) ? weight : 0), 0),
    ),
  );
};

/** Whether the node satisfies the pod's `nodeSelector` and required node affinity. */
export function selectsNode({ spec }: Pick<PodShape, "spec">, node: LabelledNode): boolean {
  for (const key in spec.nodeSelector) if (node.labels[key] !== spec.nodeSelector[key]) return false;
  return matchesNodeSelector(spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution, node);
}

/** An absent selector matches every node. */
export function matchesNodeSelector(selector: NodeSelector | undefined, node: LabelledNode): boolean {
  return selector === undefined || selector.nodeSelectorTerms.some((term) => matchesTerm(term, node));
}

/** An empty term matches nothing. */
function matchesTerm(term: NodeSelectorTerm, node: LabelledNode): boolean {
  const expressions = term.matchExpressions ?? [];
  const fields = term.matchFields ?? [];
  if (expressions.length + fields.length === 0) return false;
  return (
    expressions.every((requirement) => matchesRequirement(requirement, node.labels)) &&
    fields.every((requirement) => matchesRequirement(requirement, { "metadata.name": node.name }))
  );
}

function matchesRequirement(requirement: NodeSelectorRequirement, labels: Labels): boolean {
  const value = ownLabel(labels, requirement.key);
  const values = requirement.values ?? [];
  switch (requirement.operator) {
    case "In":
      return value !== undefined && values.includes(value);
    case "NotIn":
      return value === undefined || !values.includes(value);
    case "Exists":
      return value !== undefined;
    case "DoesNotExist":
      return value === undefined;
    case "Gt":
      return isInteger(value) && isInteger(values[0]) && BigInt(value) > BigInt(values[0]);
    case "Lt":
      return isInteger(value) && isInteger(values[0]) && BigInt(value) < BigInt(values[0]);
    default:
      return false;
  }
}

function isInteger(text: string | undefined): text is string {
  return text !== undefined && /^-?\d+$/.test(text);
}
