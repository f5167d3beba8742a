// PodTopologySpread: spreads the pods of a workload evenly over zones, hosts and other domains.
import {
  selectorCache,
  type Service,
  type LabelSelector,
  labelSelectorMatcher,
  type TopologySpreadConstraint,
} from "@triarch/apimachinery";
import { type Cycle, type FilterPlugin, type ScorePlugin, unresolvable, unschedulable } from "../framework.ts";
import type { DomainCounter } from "../state/domain-counter.ts";
import { hostnameLabel, ownLabel, zoneLabel } from "../state/labels.ts";
import type { NodeState } from "../state/node-state.ts";
import { selectsNode } from "./node-affinity.ts";
import { toleratesNode } from "./node-basics.ts";

const reason = "node(s) didn't match pod topology spread constraints";
const skewed = unschedulable(reason, "podAdded");
const unlabeled = unresolvable(`${reason} (missing required label)`);

const builtInDefaults: readonly TopologySpreadConstraint[] = [
  { topologyKey: hostnameLabel, maxSkew: 3, whenUnsatisfiable: "ScheduleAnyway" },
  { topologyKey: zoneLabel, maxSkew: 5, whenUnsatisfiable: "ScheduleAnyway" },
];

const selectorOfService = selectorCache(({ spec }: Service) => ({ matchLabels: spec?.selector ?? {} }));

interface Constraint {
  readonly maxSkew: number;
  readonly minDomains: number;
  /** 1 if the incoming pod matches the selector. */
  readonly selfCount: number;
  readonly counter: DomainCounter;
}

/** Enforces the DoNotSchedule constraints. */
export const spreadFilter: FilterPlugin = (cycle) => {
  const { constraints } = constraintsOf(cycle, "DoNotSchedule");
  if (constraints.length === 0) return undefined;
  return (node) => {
    for (const { counter, minDomains, selfCount, maxSkew } of constraints) {
      const count = counter.at(node);
      if (count === undefined) return unlabeled;
      const minimum = counter.domains < minDomains ? 0 : counter.minimum;
      if (count + selfCount - minimum > maxSkew) return skewed;
    }
    return undefined;
  };
};

/** Scores the ScheduleAnyway constraints. A node without a required topology label scores 0. */
export const spreadScores: ScorePlugin = (cycle, nodes) => {
  const { constraints, requiredLabels } = constraintsOf(cycle, "ScheduleAnyway");
  if (constraints.length === 0) return undefined;
  const ranked = nodes.filter((node) => hasLabels(node, requiredLabels));
  const weighted = constraints.map(({ counter, maxSkew }) => ({
    counter,
    maxSkew,
    weight: Math.log(countDomains(ranked, counter.spec.topologyKey) + 2),
  }));
  const penalties = ranked.map((node) => {
    let penalty = 0;
    for (const { counter, maxSkew, weight } of weighted) {
      const count = counter.at(node);
      if (count !== undefined) penalty += count * weight + (maxSkew - 1);
    }
    return Math.round(penalty);
  });
  const lowest = Math.min(...penalties);
  const highest = Math.max(...penalties);
  const scores = penalties.map((penalty) =>
    highest === 0 ? 100 : Math.trunc((100 * (highest + lowest - penalty)) / highest),
  );
  let next = 0;
  return nodes.map((node) => (ranked[next] === node ? (scores[next++] ?? 0) : 0));
};

function countDomains(nodes: readonly NodeState[], topologyKey: string): number {
  return topologyKey === hostnameLabel ? nodes.length : new Set(nodes.map((node) => node.labels[topologyKey])).size;
}

function hasLabels(node: NodeState, keys: readonly string[]): boolean {
  return keys.every((key) => ownLabel(node.labels, key) !== undefined);
}

function constraintsOf(cycle: Cycle, action: string): { constraints: Constraint[]; requiredLabels: string[] } {
  const own = cycle.shape.spec.topologySpreadConstraints ?? [];
  const source = own.length > 0 ? own : (cycle.args.defaultConstraints ?? builtInDefaults);
  let selected = source.filter(({ whenUnsatisfiable }) => whenUnsatisfiable === action);
  if (source !== own && selected.length > 0) {
    const labelSelector = workloadSelector(cycle);
    selected = labelSelector === undefined ? [] : selected.map((constraint) => ({ ...constraint, labelSelector }));
  }
  // The built-in defaults also work in a cluster without zones.
  const requiredLabels = source === builtInDefaults ? [] : selected.map(({ topologyKey }) => topologyKey);
  return { constraints: selected.map((constraint) => compile(cycle, constraint, requiredLabels)), requiredLabels };
}

/** Selects the pods that share the incoming pod's Services and controller. */
function workloadSelector({ pod, shape, listers }: Cycle): LabelSelector | undefined {
  const owner = pod.metadata?.ownerReferences?.find(({ controller }) => controller === true);
  const ofOwner = owner && listers.ownerSelector(shape.namespace, owner);
  const matchLabels = { ...ofOwner?.matchLabels };
  const matchExpressions = ofOwner?.matchExpressions ?? [];
  for (const service of listers.services(shape.namespace)) {
    if (selectorOfService(service).matches(shape.labels)) Object.assign(matchLabels, service.spec?.selector);
  }
  return Object.keys(matchLabels).length + matchExpressions.length === 0
    ? undefined
    : { matchLabels, matchExpressions };
}

function compile(
  { shape, cache }: Cycle,
  constraint: TopologySpreadConstraint,
  requiredLabels: readonly string[],
): Constraint {
  const { labelSelector, matchLabelKeys = [], topologyKey } = constraint;
  const shared = Object.fromEntries(
    matchLabelKeys.flatMap((key) => (Object.hasOwn(shape.labels, key) ? [[key, shape.labels[key] ?? ""]] : [])),
  );
  const merged = labelSelector && { ...labelSelector, matchLabels: { ...labelSelector.matchLabels, ...shared } };
  const selector = labelSelectorMatcher(merged);
  const honorsAffinity = constraint.nodeAffinityPolicy !== "Ignore";
  const honorsTaints = constraint.nodeTaintsPolicy === "Honor";
  const { nodeSelector, affinity, tolerations } = shape.spec;
  const nodeScope = [
    requiredLabels,
    honorsAffinity && [nodeSelector, affinity?.nodeAffinity],
    honorsTaints && tolerations,
  ];
  const counter = cache.counter({
    key: JSON.stringify(["spread", topologyKey, shape.namespace, merged, nodeScope]),
    topologyKey,
    // As in kube-scheduler, an empty selector counts no pods.
    occurrences: ({ namespace, terminating, labels }) =>
      Number(namespace === shape.namespace && !terminating && !selector.matchesEverything && selector.matches(labels)),
    includes: (node) =>
      hasLabels(node, requiredLabels) &&
      (!honorsAffinity || selectsNode(shape, node)) &&
      (!honorsTaints || toleratesNode(shape, node)),
  });
  return {
    maxSkew: constraint.maxSkew,
    minDomains: constraint.minDomains ?? 1,
    selfCount: Number(selector.matches(shape.labels)),
    counter,
  };
}
