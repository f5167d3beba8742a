// Scores, messages and victims must equal kube-scheduler's. Both schedulers break ties at random.
import { isDeepStrictEqual } from "node:util";
import t from "tap";
import { seededRng } from "@triarch/base";
import { buildSnapshot, ClusterCache, emptyListers, Planner, schedule } from "@triarch/scheduling";
import { readScenarios, type Scenario } from "./scenarios.ts";

function decide({ scenario, nodes, boundPods, services, pod }: Scenario): Scenario["outcome"] {
  const decision = schedule(pod, buildSnapshot({ nodes, pods: boundPods, services }), seededRng(scenario));
  if (decision.kind === "unschedulable") return { message: decision.message };
  const { nodeName, pluginScores, totalScores } = decision;
  if (totalScores.size === 0) return { nodeName };
  return {
    nodeName,
    pluginScores: Object.fromEntries([...pluginScores].map(([name, scores]) => [name, Object.fromEntries(scores)])),
    totalScores: Object.fromEntries(totalScores),
  };
}

/** The outcome for each node at which the search can start. They differ only if candidates are equally good. */
function preemptions({ nodes, boundPods, podDisruptionBudgets, pod }: Scenario): Scenario["outcome"][] {
  const cache = new ClusterCache();
  for (const node of nodes) cache.setNode(node);
  for (const bound of boundPods) cache.setPod(bound.metadata?.name ?? "", bound, bound.spec?.nodeName ?? "");
  const listers = { ...emptyListers, disruptionBudgets: () => podDisruptionBudgets };
  return nodes.flatMap((_, offset) => {
    const plan = new Planner(cache, listers, { ...seededRng(0), int: (limit) => offset % limit }).plan("target", pod);
    if (plan.kind === "node" || plan.preemption?.kind !== "found") return [];
    return [
      { preempted: plan.preemption.victims.map(({ key }) => key).sort(), nominatedNodeName: plan.preemption.node.name },
    ];
  });
}

for (const scenario of readScenarios()) {
  const { outcome } = scenario;
  const name = `scenario ${scenario.scenario}`;
  if (outcome.preempted !== undefined) {
    const expected = { ...outcome, preempted: outcome.preempted.toSorted() };
    const tied = preemptions(scenario);
    t.same(tied.find((candidate) => isDeepStrictEqual(candidate, expected)) ?? tied, expected, name);
  } else if (outcome.totalScores === undefined) {
    t.same(decide(scenario), outcome, name);
  } else {
    const { nodeName = "", ...scores } = decide(scenario);
    const { totalScores } = outcome;
    // DynamicResources scores 0 for a pod without resource claims; the totals confirm it.
    const { DynamicResources: _zeros, ...pluginScores } = outcome.pluginScores ?? {};
    t.same(
      { ...scores, chosen: totalScores[nodeName] },
      { pluginScores, totalScores, chosen: Math.max(...Object.values(totalScores)) },
      name,
    );
  }
}
