// Deletes the pods whose devices have a NoExecute taint, and reports the progress on each DeviceTaintRule.
// A key of the queue is a pod's `namespace/name` or a rule's name.
import type { DeviceTaintRule, Pod, ResourceSlice } from "@triarch/apimachinery";
import { objectKey, resourceRefs, splitKey } from "@triarch/client";
import {
  type Claim,
  currentSlices,
  isReservedForPod,
  podClaimKeys,
  poolId,
  ruleSelects,
} from "@triarch/device-allocation";
import {
  type DeviceEviction,
  deviceEvictions,
  disruptionConditions,
  evictionConditionType,
  isActive,
  ruleCondition,
  stableJson,
  uidOf,
} from "@triarch/reconcile";
import { type Controller, type ControllerContext, nowOf, queueController, referenceTo } from "../controller.ts";
import { hasCode } from "../toolkit/errors.ts";

const why = {
  reason: "DeletionByDeviceTaintManager",
  message: "Device Taint manager: deleting due to NoExecute taint",
};
/** A rule's status is written this long after a change. The scheduler has seen a new rule by then, and evictions are batched. */
const ruleStatusDelayMs = 2_000;
/** A distant eviction is checked again after this time, which also follows a step of the clock. */
const waitMsMax = 300_000;

export function deviceTaintEvictionController(context: ControllerContext): Controller {
  const { client, informers, clock } = context;
  const pods = informers.get<Pod>(resourceRefs.pods);
  const claims = informers.get<Claim>(resourceRefs.resourceClaims);
  const slices = informers.get<ResourceSlice>(resourceRefs.resourceSlices);
  const rules = informers.optional<DeviceTaintRule>(resourceRefs.deviceTaintRules);
  const slicesOf = informers.index<ResourceSlice>(resourceRefs.resourceSlices, "pool", (slice) => [poolOf(slice)]);
  const claimsIn = informers.index<Claim>(resourceRefs.resourceClaims, "pools", (claim) => [
    ...new Set(resultsOf(claim).map(({ driver, pool }) => poolId(driver, pool))),
  ]);
  const podsUsing = informers.index<Pod>(resourceRefs.pods, "resource-claims", podClaimKeys);
  const recorder = context.recorder("device-taint-eviction-controller");
  const announce = (pod: Pod, message: string): void =>
    recorder.event(referenceTo(pod, "v1", "Pod"), "Normal", "DeviceTaintManagerEviction", message);
  /** The uids of the pods that wait for a toleration to expire, by key. */
  const waiting = new Map<string, string>();
  /** By the uid of an existing rule. */
  const evictedPods = new Map<string, number>();

  function evictionsOf(pod: Pod, applied: readonly DeviceTaintRule[]): DeviceEviction[] {
    if (!pod.spec?.nodeName || !isActive(pod)) return [];
    return podClaimKeys(pod)
      .flatMap((key) => claims.lister.get(key) ?? [])
      .filter((claim) => isReservedForPod(claim, pod))
      .flatMap((claim) => deviceEvictions(claim, { slicesOf, rules: applied }));
  }

  async function reconcilePod(key: string): Promise<number | undefined> {
    const pod = pods.lister.get(key);
    const evictions = pod === undefined ? [] : evictionsOf(pod, rules.lister.list());
    const causes = new Set(evictions.flatMap(({ rule }) => rule ?? []));
    const waitMs = evictions.reduce((least, { atMs }) => Math.min(least, atMs), Infinity) - clock.nowMs();
    const waitedUid = waiting.get(key);
    waiting.delete(key);
    if (pod !== undefined && waitMs <= 0) await evict(pod, causes);
    else if (pod !== undefined && evictions.length > 0) waiting.set(key, uidOf(pod));
    else if (pod !== undefined && waitedUid === uidOf(pod) && isActive(pod)) announce(pod, "Cancelling deletion");
    causes.forEach(enqueueRule);
    return waiting.has(key) ? Math.min(waitMs, waitMsMax) : undefined;
  }

  async function evict(pod: Pod, causes: ReadonlySet<DeviceTaintRule>): Promise<void> {
    const [key, uid] = [splitKey(objectKey(pod)), uidOf(pod)];
    try {
      // The cache may not yet show an eviction that has just been made.
      const current = await client.get<Pod>(resourceRefs.pods, key);
      if (uidOf(current) !== uid || !isActive(current)) return;
      announce(pod, "Marking for deletion");
      const patch = { metadata: { uid }, status: { conditions: disruptionConditions({}, why, nowOf(clock)) } };
      await client.patch(resourceRefs.pods, key, patch, { type: "strategic", subresource: "status" });
      await client.delete(resourceRefs.pods, key, { preconditions: { uid } });
    } catch (error) {
      if (hasCode(error, 404)) return;
      throw error;
    }
    for (const rule of causes) {
      const count = evictedPods.get(uidOf(rule));
      if (count !== undefined) evictedPods.set(uidOf(rule), count + 1);
    }
  }

  async function reconcileRule(name: string): Promise<void> {
    const rule = rules.lister.get(name);
    if (rule === undefined) return;
    const { lastTransitionTime: _time, ...known } =
      rule.status?.conditions?.find(({ type }) => type === evictionConditionType) ?? {};
    const isTrial = rule.spec.taint.effect === "None";
    if (isTrial && "observedGeneration" in known && known.observedGeneration === rule.metadata?.generation) return;
    const evicting = { ...rule, spec: { ...rule.spec, taint: { ...rule.spec.taint, effect: "NoExecute" } } };
    const selected = claimsSelectedBy(rule);
    const users = [...new Set(selected.flatMap((claim) => podsUsing(objectKey(claim))))];
    const condition = ruleCondition(rule, {
      publishedDevices: isTrial ? publishedDevices(rule) : 0,
      allocatedDevices: selected.flatMap(resultsOf).filter((result) => ruleSelects(rule, result)).length,
      podNamespaces: users
        .filter((pod) => evictionsOf(pod, [evicting]).some((eviction) => eviction.rule !== undefined))
        .map(({ metadata }) => metadata?.namespace ?? ""),
      evictedPods: evictedPods.get(uidOf(rule)) ?? 0,
    });
    if (stableJson({ message: "", ...known }) !== stableJson(condition)) {
      const patch = {
        metadata: { uid: uidOf(rule) },
        status: { conditions: [{ ...condition, lastTransitionTime: nowOf(clock).text }] },
      };
      await client.patch(resourceRefs.deviceTaintRules, { name }, patch, { type: "strategic", subresource: "status" });
    }
  }

  function publishedDevices(rule: DeviceTaintRule): number {
    return [...Map.groupBy(slices.lister.list(), poolOf).values()]
      .flatMap(currentSlices)
      .flatMap(({ spec }) =>
        (spec.devices ?? []).map(({ name }) => ({ driver: spec.driver, pool: spec.pool.name, device: name })),
      )
      .filter((device) => ruleSelects(rule, device)).length;
  }

  function claimsSelectedBy(rule: DeviceTaintRule): Claim[] {
    return claims.lister.list().filter((claim) => resultsOf(claim).some((result) => ruleSelects(rule, result)));
  }

  const reconcile = (key: string) => (key.includes("/") ? reconcilePod(key) : reconcileRule(key));
  const controller = queueController(context, "device-taint-eviction", { concurrency: 8, reconcile });
  const enqueueRule = (rule: DeviceTaintRule): void => controller.queue.addAfter(objectKey(rule), ruleStatusDelayMs);
  const enqueueUsers = (claim: Claim): void =>
    podsUsing(objectKey(claim)).forEach((pod) => controller.queue.add(objectKey(pod)));
  claims.onChange(({ object }) => enqueueUsers(object));
  slices.onChange(({ object }) => claimsIn(poolOf(object)).forEach(enqueueUsers));
  pods.onChange((event) => {
    if (podClaimKeys(event.object).length === 0) return;
    if (event.type === "updated" && podFacts(event.previous) === podFacts(event.object)) return;
    controller.queue.add(objectKey(event.object));
    if (event.type === "deleted" || !isActive(event.object))
      rules.lister.list().filter(isEvicting).forEach(enqueueRule);
  });
  rules.onChange((event) => {
    const rule = event.object;
    if (event.type === "added") evictedPods.set(uidOf(rule), 0);
    if (event.type === "deleted") evictedPods.delete(uidOf(rule));
    if (event.type === "updated" && stableJson(event.previous.spec) === stableJson(rule.spec)) return;
    for (const version of event.type === "updated" ? [event.previous, rule] : [rule])
      claimsSelectedBy(version).forEach(enqueueUsers);
    enqueueRule(rule);
  });
  return controller;
}

/** The fields of a pod that decide whether it is evicted. */
function podFacts(pod: Pod): string {
  return [pod.spec?.nodeName, isActive(pod), ...podClaimKeys(pod)].join();
}

function isEvicting({ status }: DeviceTaintRule): boolean {
  return (
    status?.conditions?.some((condition) => condition.type === evictionConditionType && condition.status === "True") ===
    true
  );
}

function poolOf({ spec }: ResourceSlice): string {
  return poolId(spec.driver, spec.pool.name);
}

function resultsOf({ status }: Claim) {
  return status?.allocation?.devices?.results ?? [];
}
