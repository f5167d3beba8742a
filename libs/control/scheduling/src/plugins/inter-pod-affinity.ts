// InterPodAffinity: the incoming pod's terms against existing pods, and their terms against it.
import { type Cycle, type FilterPlugin, type ScorePlugin, unresolvable, unschedulable } from "../framework.ts";
import type { ClusterCache } from "../state/cluster-cache.ts";
import type { DomainCounter } from "../state/domain-counter.ts";
import type { NodeState } from "../state/node-state.ts";
import type { AffinityTerm } from "../state/pod-shape.ts";

const affinityUnmet = unresolvable("node(s) didn't match pod affinity rules", "podAdded", "podRemoved");
const antiAffinityUnmet = unschedulable("node(s) didn't match pod anti-affinity rules");
const repelled = unschedulable("node(s) didn't satisfy existing pods anti-affinity rules");

/** Enforces the required terms. */
export const interPodFilter: FilterPlugin = (cycle) => {
  const { shape, cache } = cycle;
  const affinity = shape.terms.filter(({ kind }) => kind === "affinity");
  const topologyKeys = new Set(affinity.map(({ topologyKey }) => topologyKey));
  const wanted = [...topologyKeys].map((topologyKey) => countMatching(cache, affinity, topologyKey));
  const avoided = shape.terms
    .filter(({ kind }) => kind === "antiAffinity")
    .map((term) => countMatching(cache, [term], term.topologyKey));
  const repelling = existingTerms(cycle, ["antiAffinity"]).map((term) => cache.index.carriers(term, cache.nodes));
  if (wanted.length + avoided.length + repelling.length === 0) return undefined;
  const matchesItself = affinity.every((term) => term.matches(shape, cache.namespaceLabels));
  // The first pod of a group with affinity to itself may go to any node that has the topology labels.
  const startsGroup = (): boolean => matchesItself && wanted.every((counter) => counter.total === 0);
  return (node) => {
    for (const counter of wanted) {
      const count = counter.at(node);
      if (count === undefined || (count === 0 && !startsGroup())) return affinityUnmet;
    }
    if (isOccupied(avoided, node)) return antiAffinityUnmet;
    return isOccupied(repelling, node) ? repelled : undefined;
  };
};

/** Sums the weights of preferred terms, and of existing pods' required affinity to this pod. */
export const interPodScores: ScorePlugin = (cycle, nodes) => {
  const { shape, cache, args } = cycle;
  const preferred = shape.terms.filter(({ kind }) => kind === "preferred");
  if (preferred.length === 0 && args.ignorePreferredTermsOfExistingPods) return undefined;
  const weighted = [
    ...preferred.map((term) => ({ weight: term.weight, counter: countMatching(cache, [term], term.topologyKey) })),
    ...existingTerms(cycle, ["affinity", "preferred"]).map((term) => ({
      weight: term.kind === "affinity" ? args.hardPodAffinityWeight : term.weight,
      counter: cache.index.carriers(term, cache.nodes),
    })),
  ].filter(({ counter }) => counter.total > 0);
  if (weighted.length === 0) return undefined;
  const sums = nodes.map((node) =>
    weighted.reduce((sum, { weight, counter }) => sum + weight * (counter.at(node) ?? 0), 0),
  );
  const lowest = Math.min(...sums);
  const range = Math.max(...sums) - lowest;
  return sums.map((sum) => (range === 0 ? 0 : Math.trunc(100 * ((sum - lowest) / range))));
};

function isOccupied(counters: readonly DomainCounter[], node: NodeState): boolean {
  return counters.some((counter) => (counter.at(node) ?? 0) > 0);
}

/** The distinct terms of existing pods that select the incoming pod. */
function existingTerms({ cache, shape }: Cycle, kinds: readonly AffinityTerm["kind"][]): AffinityTerm[] {
  const terms: AffinityTerm[] = [];
  for (const { term } of cache.index.terms.values()) {
    if (kinds.includes(term.kind) && term.matches(shape, cache.namespaceLabels)) terms.push(term);
  }
  return terms;
}

/** Counts the pods that all of the terms select. */
function countMatching(cache: ClusterCache, terms: readonly AffinityTerm[], topologyKey: string): DomainCounter {
  return cache.counter({
    key: `matching ${topologyKey} ${terms.map(({ key }) => key).join()}`,
    topologyKey,
    occurrences: (shape) => Number(terms.every((term) => term.matches(shape, cache.namespaceLabels))),
  });
}
