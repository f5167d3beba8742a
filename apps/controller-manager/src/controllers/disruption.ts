// Maintains the status of PodDisruptionBudgets, which the API server uses to allow or reject evictions.
import type { LabelSelector, Pod, PodDisruptionBudget } from "@triarch/apimachinery";
import { type Lister, objectKey, type ResourceRef, resourceRefs } from "@triarch/client";
import {
  needsControllerReplicas,
  controllerOf,
  disruptionFailure,
  expectedPodCount,
  planDisruption,
  podsOfBudget,
  stableJson,
  type Scalable,
} from "@triarch/reconcile";
import { nowOf, queueController, referenceTo, type Controller, type ControllerContext } from "../controller.ts";
import { Scales } from "../toolkit/scales.ts";

/** The built-in controller kinds that have a replica count. */
const scalable: readonly ResourceRef[] = [
  resourceRefs.replicaSets,
  resourceRefs.deployments,
  resourceRefs.statefulSets,
  resourceRefs.replicationControllers,
];

export function disruptionController(context: ControllerContext): Controller {
  const { client, informers, clock } = context;
  const budgets = informers.get<PodDisruptionBudget>(resourceRefs.podDisruptionBudgets);
  const pods = informers.get<Pod>(resourceRefs.pods);
  const makers = new Map<string, Lister<Scalable>>(
    scalable.map((ref) => [ref.kind, informers.get<Scalable>(ref).lister]),
  );
  const budgetsOf = informers.selecting<PodDisruptionBudget>(
    resourceRefs.podDisruptionBudgets,
    (budget) => budget.spec?.selector,
  );
  const scales = new Scales(context);
  const recorder = context.recorder("controllermanager");

  async function reconcile(key: string): Promise<number | void> {
    const budget = budgets.lister.get(key);
    if (budget === undefined) return;
    const say = (type: "Normal" | "Warning", reason: string, message: string): void =>
      recorder.event(referenceTo(budget, "policy/v1", "PodDisruptionBudget"), type, reason, message);
    const own = podsOfBudget(
      budget,
      informers.select<Pod>(resourceRefs.pods, budget.metadata?.namespace ?? "", budget.spec?.selector),
    );
    if (own.length === 0) say("Normal", "NoPods", "No matching pods found");
    const expected = needsControllerReplicas(budget)
      ? await countExpected(budget.metadata?.namespace ?? "", own)
      : own.length;
    if (typeof expected === "string") {
      const message = `Failed to calculate the number of expected pods: ${expected}`;
      say("Warning", "CalculateExpectedPodCountFailed", message);
      await write(budget, disruptionFailure(budget, expected, nowOf(clock)));
      throw new Error(message);
    }
    const plan = planDisruption(budget, own, expected, nowOf(clock));
    if (plan.unmanaged.length > 0) say("Warning", "UnmanagedPods", unmanagedText(budget.spec?.selector));
    for (const pod of plan.undeleted) {
      const message = `Pod was expected by PDB ${key} to be deleted but it wasn't`;
      recorder.event(referenceTo(pod, "v1", "Pod"), "Warning", "NotDeleted", message);
    }
    await write(budget, plan.status);
    return plan.againAfterMs;
  }

  /** Controllers of other kinds are read through their scale subresource. */
  async function countExpected(namespace: string, selected: readonly Pod[]): Promise<number | string> {
    const custom = new Map<string, Scalable | undefined>();
    for (const owner of selected.flatMap((pod) => controllerOf(pod) ?? [])) {
      const key = `${owner.kind}/${namespace}/${owner.name}`;
      if (!makers.has(owner.kind) && !custom.has(key))
        custom.set(key, await scales.get(namespace, owner).catch(() => undefined));
    }
    return expectedPodCount(selected, (kind, key) => makers.get(kind)?.get(key) ?? custom.get(`${kind}/${key}`));
  }

  /** Conditional on the budget's resourceVersion, because the API server records evictions in the same status. */
  async function write(budget: PodDisruptionBudget, status: PodDisruptionBudget["status"]): Promise<void> {
    if (stableJson(status) === stableJson(budget.status)) return;
    await client.update(resourceRefs.podDisruptionBudgets, { ...budget, status }, { subresource: "status" });
  }

  const controller = queueController(context, "disruption", { concurrency: 5, reconcile });
  budgets.onChange(({ object }) => controller.queue.add(objectKey(object)));
  pods.onChange((event) => {
    const changed = event.type === "updated" ? [event.previous, event.object] : [event.object];
    for (const budget of changed.flatMap(budgetsOf)) controller.queue.add(objectKey(budget));
  });
  return controller;
}

/** Clients match on this message, so the selector is formatted as Go prints it. */
function unmanagedText(selector: LabelSelector | undefined): string {
  const labels = Object.entries(selector?.matchLabels ?? {}).sort(([left], [right]) => (left < right ? -1 : 1));
  const expressions = (selector?.matchExpressions ?? []).map(
    ({ key, operator, values = [] }) =>
      `LabelSelectorRequirement{Key:${key},Operator:${operator},Values:[${values.join(" ")}],},`,
  );
  const text =
    `&LabelSelector{MatchLabels:map[string]string{${labels.map(([key, value]) => `${key}: ${value},`).join("")}},` +
    `MatchExpressions:[]LabelSelectorRequirement{${expressions.join("")}},}`;
  return (
    `Pods selected by this PodDisruptionBudget (selector: ${text}) were found to be unmanaged. As a result, the status of ` +
    "the PDB cannot be calculated correctly, which may result in undefined behavior. To account for these pods please set " +
    '".spec.minAvailable" field of the PDB to an integer value.'
  );
}
