// Checks an eviction against PodDisruptionBudgets. The disruption controller writes the allowed disruptions to each
// budget's status. An eviction decrements that count before it deletes the pod, so concurrent evictions cannot exceed
// the budget.
import { findResource } from "@triarch/api";
import {
  childOf,
  deepCopy,
  disruptionBudgetExceeded,
  forbiddenRequest,
  isObject,
  type JsonObject,
  matchesOnce,
  listAt,
  type MutableObject,
  numberAt,
  objectAt,
  StatusError,
  textAt,
  timeText,
  unexplained,
} from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { withStatusErrors } from "../request/failures.ts";
import type { SelectorValues } from "@triarch/api-storage";
import { pauseWhenDue } from "../request/pause.ts";
import type { Registry } from "./registry.ts";

/** Maximum evictions that the controller has not yet confirmed. Beyond it, evictions are rejected. */
const disruptedPodsMax = 2_000;
/** The Retry-After for a budget whose latest change the controller has not processed yet. */
const processingRetrySeconds = 10;

const budgets = assertDefined(
  findResource("policy", "v1", "poddisruptionbudgets"),
  "disruption budgets are not served",
);

/** Evicting a pod that is not running, or is already terminating, is not a disruption. */
export function countsAsDisruption(pod: JsonObject): boolean {
  const phase = textAt(objectAt(pod, "status"), "phase");
  const isGoing = textAt(objectAt(pod, "metadata"), "deletionTimestamp") !== "";
  return !isGoing && !["Pending", "Succeeded", "Failed"].includes(phase);
}

/**
 * Charges one disruption to the budget that covers the pod, if any.
 * @throws StatusError 403 | 429 | 500
 */
export async function takeDisruption(registry: Registry, pod: JsonObject, dryRun: boolean): Promise<void> {
  const meta = objectAt(pod, "metadata") ?? {};
  const namespace = textAt(meta, "namespace");
  const labels = (objectAt(meta, "labels") ?? {}) as SelectorValues;
  const { items } = await withStatusErrors({ resource: budgets, name: "" }, () =>
    registry.store.list(budgets, { namespace }),
  );
  const covering: (typeof items)[number][] = [];
  const pause = pauseWhenDue(registry.platform);
  for (const item of items) {
    if (matchesOnce(objectAt(objectAt(item.object(), "spec") ?? {}, "selector"), labels)) covering.push(item);
    await pause();
  }
  const [budget, ...others] = covering;
  if (budget === undefined) return;
  if (others.length > 0) throw new StatusError(severalBudgets());
  if (mayGoUnhealthy(budget.object(), pod)) return;
  await withStatusErrors({ resource: budgets, name: budget.name }, () =>
    registry.store.update(
      budgets,
      { namespace, name: budget.name },
      (current) => {
        const next = deepCopy(assertDefined(current, "an update shows what is there").object());
        takeOne(next, textAt(meta, "name"), timeText(registry.clock.nowMs()));
        return { kind: "put", object: next };
      },
      { dryRun, fence: registry.fence },
    ),
  );
}

/** An unready pod may be evicted if the budget's policy allows it or enough other pods are healthy. */
function mayGoUnhealthy(budget: JsonObject, pod: JsonObject): boolean {
  if (isReady(pod)) return false;
  const policy = textAt(objectAt(budget, "spec"), "unhealthyPodEvictionPolicy");
  if (policy === "AlwaysAllow") return true;
  const status = objectAt(budget, "status");
  const [healthy, wanted] = [numberAt(status, "currentHealthy") ?? 0, numberAt(status, "desiredHealthy") ?? 0];
  return wanted > 0 && healthy >= wanted;
}

function isReady(pod: JsonObject): boolean {
  return listAt(objectAt(pod, "status") ?? {}, "conditions").some(
    (condition) => isObject(condition) && condition["type"] === "Ready" && condition["status"] === "True",
  );
}

function takeOne(budget: MutableObject, podName: string, now: string): void {
  const name = textAt(objectAt(budget, "metadata"), "name");
  const generation = numberAt(objectAt(budget, "metadata"), "generation") ?? 0;
  const status = childOf(budget, "status");
  if ((numberAt(status, "observedGeneration") ?? 0) < generation) {
    throw new StatusError(exceeded(`The disruption budget ${name} is still being processed by the server.`, true));
  }
  const allowed = numberAt(status, "disruptionsAllowed") ?? 0;
  const disrupted = childOf(status, "disruptedPods");
  if (allowed < 0) throw forbiddenError(name, "pdb disruptions allowed is negative");
  if (Object.keys(disrupted).length > disruptedPodsMax) {
    throw forbiddenError(name, "DisruptedPods map too big - too many evictions not confirmed by PDB controller");
  }
  if (allowed === 0) {
    const [wanted, healthy] = [numberAt(status, "desiredHealthy") ?? 0, numberAt(status, "currentHealthy") ?? 0];
    const text = `The disruption budget ${name} needs ${wanted} healthy pods and has ${healthy} currently`;
    throw new StatusError(exceeded(text, false));
  }
  status["disruptionsAllowed"] = allowed - 1;
  disrupted[podName] = now;
}

function exceeded(message: string, again: boolean) {
  const status = disruptionBudgetExceeded([{ reason: "DisruptionBudget", message }]);
  if (!again) return status;
  return { ...status, details: { ...status.details, retryAfterSeconds: processingRetrySeconds } };
}

function forbiddenError(name: string, why: string): StatusError {
  const status = forbiddenRequest(budgets, name, why);
  const message = `The disruption budget ${name} does not allow evicting pods currently: ${why}`;
  return new StatusError({
    ...status,
    details: { ...status.details, causes: [{ reason: "DisruptionBudget", message }] },
  });
}

function severalBudgets() {
  const message = "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.";
  return unexplained(message);
}
