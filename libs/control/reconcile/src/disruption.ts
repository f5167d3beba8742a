// PodDisruptionBudgets: how many of the pods that a budget selects may be evicted now.
import {
  isReady,
  type Condition,
  labelSelectorMatcher,
  type Pod,
  type PodDisruptionBudget,
} from "@triarch/apimachinery";
import type { Now } from "./deployment.ts";
import { controllerOf, isBeingDeleted, shareOf, timeMs } from "./objects.ts";

/** An evicted pod counts as gone for this long. If it still exists then, the eviction is assumed to have failed. */
const evictionTimeoutMs = 2 * 60 * 1_000;

type BudgetStatus = NonNullable<PodDisruptionBudget["status"]>;

export interface DisruptionPlan {
  readonly status: BudgetStatus;
  /** Selected pods without a controller, if the budget needs the controllers' replica counts. */
  readonly unmanaged: readonly Pod[];
  /** Evicted, but not deleted in time. */
  readonly undeleted: readonly Pod[];
  /** When to requeue, because an eviction may have timed out by then. */
  readonly againAfterMs: number | undefined;
}

/** Selects the budget's pods from those of its namespace. */
export function podsOfBudget(budget: PodDisruptionBudget, pods: readonly Pod[]): readonly Pod[] {
  const selector = labelSelectorMatcher(budget.spec?.selector);
  return pods.filter((pod) => selector.matches(pod.metadata?.labels));
}

/** Whether the budget is relative to the desired pod count, which must then be read from the pods' controllers. */
export function needsControllerReplicas({ spec }: PodDisruptionBudget): boolean {
  return spec?.maxUnavailable !== undefined || typeof spec?.minAvailable === "string";
}

/**
 * @param pods the pods that the budget selects
 * @param expectedPods the controllers' total replicas if the budget needs them, otherwise the number of `pods`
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
  // A budget without pods allows no disruption, because its first pods may appear before its status is recomputed.
  const disruptionsAllowed = expectedPods > 0 ? Math.max(0, currentHealthy - desiredHealthy) : 0;
  const reason = disruptionsAllowed > 0 ? "SufficientPods" : "InsufficientPods";
  return {
    status: {
      ...(Object.keys(disruptedPods).length === 0 ? {} : { disruptedPods }),
      currentHealthy,
      desiredHealthy,
      disruptionsAllowed,
      expectedPods,
      ...(budget.metadata?.generation === undefined ? {} : { observedGeneration: budget.metadata.generation }),
      conditions: conditionsOf(budget, { status: disruptionsAllowed > 0 ? "True" : "False", reason, message: "" }, now),
    },
    unmanaged: needsControllerReplicas(budget) ? pods.filter((pod) => controllerOf(pod) === undefined) : [],
    undeleted,
    againAfterMs,
  };
}

/** No eviction is allowed while the expected pod count is unknown. */
export function disruptionFailure(budget: PodDisruptionBudget, message: string, now: Now): BudgetStatus {
  const known = budget.status ?? { currentHealthy: 0, desiredHealthy: 0, disruptionsAllowed: 0, expectedPods: 0 };
  const conditions = conditionsOf(budget, { status: "False", reason: "SyncFailed", message }, now);
  return { ...known, disruptionsAllowed: 0, conditions };
}

/** The evictions that the API server recorded, except those that have been observed or have timed out. */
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
  fields: Pick<Condition, "status" | "reason" | "message">,
  now: Now,
): readonly Condition[] {
  const type = "DisruptionAllowed";
  const before = status?.conditions?.find((condition) => condition.type === type);
  const lastTransitionTime = before?.status === fields.status ? before.lastTransitionTime : now.text;
  const { generation } = metadata ?? {};
  const condition: Condition = {
    type,
    ...fields,
    lastTransitionTime,
    ...(generation === undefined ? {} : { observedGeneration: generation }),
  };
  const others = status?.conditions ?? [];
  return before === undefined ? [...others, condition] : others.map((item) => (item === before ? condition : item));
}
