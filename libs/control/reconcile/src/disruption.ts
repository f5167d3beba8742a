// PodDisruptionBudgets: how many of the pods that a budget selects may be evicted now.
import { type Condition, labelSelectorMatcher, type Pod, type PodDisruptionBudget } from "@triarch/apimachinery";
import type { Now } from "./deployment.ts";
import { controllerOf, isBeingDeleted, isReady, shareOf, timeMs } from "./objects.ts";

/** An evicted pod counts as gone this long; if it is still there then, the eviction came to nothing. */
export const evictionTimeoutMs = 2 * 60 * 1_000;

type BudgetStatus = NonNullable<PodDisruptionBudget["status"]>;

export interface DisruptionPlan {
  readonly status: BudgetStatus;
  /** Selected pods without a controller, where only controllers can say how many pods there should be. */
  readonly unmanaged: readonly Pod[];
  /** Evicted, but not deleted in time. */
  readonly undeleted: readonly Pod[];
  /** Look again after this time: an eviction may have come to nothing by then. */
  readonly againAfterMs: number | undefined;
}

/** The budget's pods, of all those of its namespace. */
export function podsOfBudget(budget: PodDisruptionBudget, pods: readonly Pod[]): readonly Pod[] {
  const selector = labelSelectorMatcher(budget.spec?.selector);
  return pods.filter((pod) => selector.matches(pod.metadata?.labels));
}

/** Does the budget speak of the pods that there should be, not of those that are there? Then their controllers must be asked. */
export function asksControllers({ spec }: PodDisruptionBudget): boolean {
  return spec?.maxUnavailable !== undefined || typeof spec?.minAvailable === "string";
}

/**
 * @param pods those that the budget selects
 * @param expectedPods as the controllers say it if `asksControllers`, else the number of `pods`
 */
export function planDisruption(
  budget: PodDisruptionBudget,
  pods: readonly Pod[],
  expectedPods: number,
  now: Now,
): DisruptionPlan {
  const { minAvailable = 0, maxUnavailable } = budget.spec ?? {};
  const desiredHealthy =
    maxUnavailable === undefined
      ? shareOf(minAvailable, expectedPods, Math.ceil)
      : Math.max(0, expectedPods - shareOf(maxUnavailable, expectedPods, Math.ceil));
  const { disruptedPods, undeleted, againAfterMs } = evicted(budget, pods, now);
  const currentHealthy = pods.filter(
    (pod) => !isBeingDeleted(pod) && disruptedPods[pod.metadata?.name ?? ""] === undefined && isReady(pod),
  ).length;
  // A budget without pods allows nothing: its first pods may come before its status is worked out anew.
  const disruptionsAllowed = expectedPods > 0 ? Math.max(0, currentHealthy - desiredHealthy) : 0;
  const reason = disruptionsAllowed > 0 ? "SufficientPods" : "InsufficientPods";
  return {
    status: {
      ...(Object.keys(disruptedPods).length === 0 ? {} : { disruptedPods }),
      ...{ currentHealthy, desiredHealthy, disruptionsAllowed, expectedPods },
      ...(budget.metadata?.generation === undefined ? {} : { observedGeneration: budget.metadata.generation }),
      conditions: conditionsOf(budget, { status: disruptionsAllowed > 0 ? "True" : "False", reason, message: "" }, now),
    },
    unmanaged: asksControllers(budget) ? pods.filter((pod) => controllerOf(pod) === undefined) : [],
    undeleted,
    againAfterMs,
  };
}

/** Nothing may be evicted while it is not known how many pods there should be. */
export function disruptionFailure(budget: PodDisruptionBudget, message: string, now: Now): BudgetStatus {
  const known = budget.status ?? { currentHealthy: 0, desiredHealthy: 0, disruptionsAllowed: 0, expectedPods: 0 };
  const conditions = conditionsOf(budget, { status: "False", reason: "SyncFailed", message }, now);
  return { ...known, disruptionsAllowed: 0, conditions };
}

/** What the API server noted of evictions, without those that are seen now or that came to nothing. */
function evicted(
  { status }: PodDisruptionBudget,
  pods: readonly Pod[],
  now: Now,
): {
  readonly disruptedPods: Readonly<Record<string, string>>;
  readonly undeleted: readonly Pod[];
  readonly againAfterMs: number | undefined;
} {
  const disruptedPods: Record<string, string> = {};
  const undeleted: Pod[] = [];
  let againAfterMs: number | undefined;
  for (const pod of pods) {
    const name = pod.metadata?.name ?? "";
    const at = status?.disruptedPods?.[name];
    if (at === undefined || isBeingDeleted(pod)) continue;
    const leftMs = timeMs(at) + evictionTimeoutMs - now.ms;
    if (leftMs <= 0) {
      undeleted.push(pod);
      continue;
    }
    disruptedPods[name] = at;
    againAfterMs = Math.min(againAfterMs ?? leftMs, leftMs);
  }
  return { disruptedPods, undeleted, againAfterMs };
}

function conditionsOf(
  { metadata, status }: PodDisruptionBudget,
  said: Pick<Condition, "status" | "reason" | "message">,
  now: Now,
): readonly Condition[] {
  const type = "DisruptionAllowed";
  const before = status?.conditions?.find((one) => one.type === type);
  const lastTransitionTime = before?.status === said.status ? before.lastTransitionTime : now.text;
  const { generation } = metadata ?? {};
  const condition: Condition = {
    ...{ type, ...said, lastTransitionTime },
    ...(generation === undefined ? {} : { observedGeneration: generation }),
  };
  const others = status?.conditions ?? [];
  return before === undefined ? [...others, condition] : others.map((one) => (one === before ? condition : one));
}
