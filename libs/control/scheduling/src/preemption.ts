// DefaultPreemption: finds the node on which deleting lower-priority pods makes the pod fit with the least harm.
// A trial takes pods off the cached node and puts them back before it returns.
import { parseTime, type PodDisruptionBudget, selectorCache } from "@triarch/apimachinery";
import type { Rng } from "@triarch/base";
import { type Cycle, type Filter, type Rejection, unresolvable } from "./framework.ts";
import type { NodeState, PlacedPod } from "./state/node-state.ts";

/** The reason of the DisruptionTarget condition on a victim. */
export const preemptionReason = "PreemptionByScheduler";

export type Preemption =
  | { readonly kind: "found"; readonly node: NodeState; readonly victims: readonly PlacedPod[] }
  /** No search was made, and an existing nomination stands. */
  | { readonly kind: "ineligible"; readonly reason: string }
  | { readonly kind: "impossible"; readonly rejections: readonly Rejection[] };

interface Candidate {
  readonly node: NodeState;
  /** Most important first. */
  readonly victims: readonly PlacedPod[];
  readonly budgetViolations: number;
}

const selectorOfBudget = selectorCache(({ spec }: PodDisruptionBudget) => spec?.selector);
const notHelpful = unresolvable("Preemption is not helpful for scheduling");
const noVictims = unresolvable("No preemption victims found for incoming pod");

/** @param rejected every node, with the reason that `filter` gave for it */
export function planPreemption(
  cycle: Cycle,
  filter: Filter,
  rejected: ReadonlyMap<NodeState, Rejection>,
  rng: Rng,
): Preemption {
  const reason = ineligibility(cycle, rejected);
  if (reason !== undefined) return { kind: "ineligible", reason };
  const nodes = cycle.cache.nodes.filter((node) => rejected.get(node)?.resolvable);
  const rejections = new Array<Rejection>(rejected.size - nodes.length).fill(notHelpful);
  const { minCandidateNodesAbsolute, minCandidateNodesPercentage } = cycle.args;
  const wanted = Math.max(minCandidateNodesAbsolute, Math.trunc((nodes.length * minCandidateNodesPercentage) / 100));
  const offset = rng.int(Math.max(1, nodes.length));
  let best: Candidate | undefined;
  let candidates = 0;
  for (const node of [...nodes.slice(offset), ...nodes.slice(0, offset)]) {
    const trial = selectVictims(cycle, filter, node);
    if ("reasons" in trial) {
      rejections.push(trial);
      continue;
    }
    if (best === undefined || isLessHarmful(trial, best)) best = trial;
    candidates += 1;
    if (candidates >= wanted && best.budgetViolations === 0) break;
  }
  return best === undefined
    ? { kind: "impossible", rejections }
    : { kind: "found", node: best.node, victims: best.victims };
}

function ineligibility({ key, shape, cache }: Cycle, rejected: ReadonlyMap<NodeState, Rejection>): string | undefined {
  if (shape.spec.preemptionPolicy === "Never") return "preemptionPolicy=Never";
  const nominated = cache.nominatedNode(key);
  if (nominated === undefined || rejected.get(nominated)?.resolvable !== true) return undefined;
  const isWaiting = [...nominated.pods].some((placed) => placed.shape.priority < shape.priority && isPreempted(placed));
  return isWaiting ? "a terminating pod on the nominated node" : undefined;
}

function isPreempted({ shape, pod }: PlacedPod): boolean {
  return (
    shape.terminating &&
    (pod.status?.conditions ?? []).some(({ reason, status }) => reason === preemptionReason && status === "True")
  );
}

/** Removes all lower-priority pods, then spares as many as possible: those a budget protects first, by importance. */
function selectVictims(cycle: Cycle, filter: Filter, node: NodeState): Candidate | Rejection {
  const { index } = cycle.cache;
  const lower = [...node.pods].filter(({ shape }) => shape.priority < cycle.shape.priority).sort(byImportance);
  if (lower.length === 0) return noVictims;
  for (const placed of lower) index.account(placed, -1);
  try {
    const rejection = filter(node);
    if (rejection !== undefined) return rejection;
    const violating = budgetViolators(cycle, lower);
    for (const placed of new Set([...violating, ...lower])) {
      index.account(placed, 1);
      if (filter(node) !== undefined) index.account(placed, -1);
    }
    const isVictim = (placed: PlacedPod): boolean => !node.pods.has(placed);
    return { node, victims: lower.filter(isVictim), budgetViolations: violating.filter(isVictim).length };
  } finally {
    for (const placed of lower) if (!node.pods.has(placed)) index.account(placed, 1);
  }
}

/** The pods whose deletion, in the given order, would exceed a disruption budget. */
function budgetViolators({ listers }: Cycle, pods: readonly PlacedPod[]): PlacedPod[] {
  const remaining = new Map<PodDisruptionBudget, number>();
  return pods.filter(({ pod, shape }) => {
    let violates = false;
    for (const budget of listers.disruptionBudgets(shape.namespace)) {
      const isCounted = Object.hasOwn(budget.status?.disruptedPods ?? {}, pod.metadata?.name ?? "");
      if (isCounted || !selectorOfBudget(budget).matches(shape.labels)) continue;
      const allowed = remaining.get(budget) ?? budget.status?.disruptionsAllowed ?? 0;
      remaining.set(budget, allowed - 1);
      violates ||= allowed <= 0;
    }
    return violates;
  });
}

/** Among equals the last to arrive is spared first, as kube-scheduler does with pods that have not started. */
function byImportance(left: PlacedPod, right: PlacedPod): number {
  return (
    right.shape.priority - left.shape.priority || startedAtMs(left) - startedAtMs(right) || right.arrival - left.arrival
  );
}

/** A pod that has not started counts as the youngest. */
function startedAtMs(placed: PlacedPod | undefined): number {
  return parseTime(placed?.pod.status?.startTime ?? "") ?? Number.MAX_SAFE_INTEGER;
}

function isLessHarmful(candidate: Candidate, other: Candidate): boolean {
  const otherHarm = harm(other);
  const differences = harm(candidate).map((value, rank) => value - (otherHarm[rank] ?? 0));
  return (differences.find((difference) => difference !== 0) ?? 0) < 0;
}

/** The criteria in order of precedence; lower is better. */
function harm({ budgetViolations, victims }: Candidate): number[] {
  // The offset makes every priority positive, so that one more victim never lowers the sum.
  const prioritySum = victims.reduce((sum, { shape }) => sum + shape.priority + 2 ** 31, 0);
  return [budgetViolations, victims[0]?.shape.priority ?? 0, prioritySum, victims.length, -startedAtMs(victims[0])];
}
