// Decides whether a node is alive. A node sends heartbeats through its Lease and its status. If both are silent for the
// grace period, its conditions become Unknown. Taints then block new pods (NoSchedule) and eventually evict running
// ones (NoExecute).
import { isReady, type Node, type Pod, type PodCondition, type Taint } from "@triarch/apimachinery";
import { lookupTable } from "@triarch/base";
import type { Now } from "./deployment.ts";
import { stableJson } from "./objects.ts";

/** The grace period of a node that has never reported a status, from when it was first seen. */
const nodeStartupGraceMs = 60_000;

export const taintKeys = {
  notReady: "node.kubernetes.io/not-ready",
  unreachable: "node.kubernetes.io/unreachable",
  unschedulable: "node.kubernetes.io/unschedulable",
  memoryPressure: "node.kubernetes.io/memory-pressure",
  diskPressure: "node.kubernetes.io/disk-pressure",
  pidPressure: "node.kubernetes.io/pid-pressure",
  networkUnavailable: "node.kubernetes.io/network-unavailable",
} as const;

const pressureTaints: Readonly<Record<string, string>> = lookupTable({
  MemoryPressure: taintKeys.memoryPressure,
  DiskPressure: taintKeys.diskPressure,
  PIDPressure: taintKeys.pidPressure,
  NetworkUnavailable: taintKeys.networkUnavailable,
});
const watchedConditions = ["Ready", "MemoryPressure", "DiskPressure", "PIDPressure"];
const scheduleKeys: ReadonlySet<string> = new Set(Object.values(taintKeys));
const executeKeys: ReadonlySet<string> = new Set([taintKeys.notReady, taintKeys.unreachable]);

type NodeCondition = NonNullable<NonNullable<Node["status"]>["conditions"]>[number];

/** `True`, `False` or `Unknown`; a node without the condition is Unknown. */
export function nodeReadiness(node: Node): string {
  return node.status?.conditions?.find((condition) => condition.type === "Ready")?.status ?? "Unknown";
}

export type NodeHealthPlan =
  | { readonly kind: "alive"; readonly againAfterMs: number }
  /** The node has stopped sending heartbeats, and these conditions must be written. */
  | { readonly kind: "silent"; readonly conditions: readonly NodeCondition[] };

/** @param silentMs since the last heartbeat, or since the node was first seen, by the caller's own clock */
export function planNodeHealth(
  node: Node,
  silentMs: number,
  options: { readonly graceMs: number },
  now: Now,
): NodeHealthPlan {
  const conditions = node.status?.conditions ?? [];
  const everReady = conditions.some((condition) => condition.type === "Ready");
  const graceMs = everReady ? options.graceMs : Math.max(options.graceMs, nodeStartupGraceMs);
  if (silentMs < graceMs) return { kind: "alive", againAfterMs: Math.max(1, graceMs - silentMs) };
  const wanted = watchedConditions.map((type): NodeCondition => {
    const known = conditions.find((condition) => condition.type === type);
    if (known === undefined) {
      const created = node.metadata?.creationTimestamp;
      return {
        type,
        status: "Unknown",
        reason: "NodeStatusNeverUpdated",
        message: "Kubelet never posted node status.",
        ...(created === undefined ? {} : { lastHeartbeatTime: created }),
        lastTransitionTime: now.text,
      };
    }
    if (known.status === "Unknown") return known;
    return {
      ...known,
      status: "Unknown",
      reason: "NodeStatusUnknown",
      message: "Kubelet stopped posting node status.",
      lastTransitionTime: now.text,
    };
  });
  const others = conditions.filter((condition) => !watchedConditions.includes(condition.type));
  const next = [...others, ...wanted];
  const changed = watchedConditions.some((type) => {
    const find = (list: readonly NodeCondition[]) => list.find((condition) => condition.type === type);
    return stableJson(find(conditions)) !== stableJson(find(next));
  });
  return changed ? { kind: "silent", conditions: next } : { kind: "alive", againAfterMs: options.graceMs };
}

/**
 * Returns the taints that the node's conditions require, and preserves all other taints.
 *
 * @param mayEvict if false, new NoExecute taints are deferred
 * @param cancelEviction if true, existing NoExecute taints are removed
 * @returns undefined if the taints are already correct
 */
export function planNodeTaints(
  node: Node,
  mayEvict: boolean,
  now: Now,
  cancelEviction = false,
): readonly Taint[] | undefined {
  const present = node.spec?.taints ?? [];
  const readiness = nodeReadiness(node);
  const readyKey =
    readiness === "True" ? undefined : readiness === "False" ? taintKeys.notReady : taintKeys.unreachable;
  const schedule = new Set<string>(readyKey === undefined ? [] : [readyKey]);
  if (node.spec?.unschedulable === true) schedule.add(taintKeys.unschedulable);
  for (const { type, status } of node.status?.conditions ?? []) {
    const key = pressureTaints[type];
    if (key !== undefined && status === "True") schedule.add(key);
  }
  const executed =
    !cancelEviction && present.some((taint) => taint.effect === "NoExecute" && executeKeys.has(taint.key));
  const execute = new Set<string>(readyKey === undefined || !(mayEvict || executed) ? [] : [readyKey]);

  const isOurs = (taint: Taint): boolean =>
    (taint.effect === "NoSchedule" && scheduleKeys.has(taint.key)) ||
    (taint.effect === "NoExecute" && executeKeys.has(taint.key));
  const wanted = [
    ...[...schedule].map((key): Taint => ({ key, effect: "NoSchedule", timeAdded: now.text })),
    ...[...execute].map((key): Taint => ({ key, effect: "NoExecute", timeAdded: now.text })),
  ];
  const same = (left: Taint, right: Taint): boolean => left.key === right.key && left.effect === right.effect;
  const kept = present.filter((taint) => !isOurs(taint) || wanted.some((want) => same(want, taint)));
  const added = wanted.filter((want) => !present.some((taint) => same(want, taint)));
  return added.length === 0 && kept.length === present.length ? undefined : [...kept, ...added];
}

/** The pod's conditions with Ready at False; undefined when it is not ready anyway. */
export function notReadyConditions(pod: Pod, now: Now): readonly PodCondition[] | undefined {
  if (!isReady(pod)) return undefined;
  return pod.status?.conditions?.map((condition) =>
    condition.type === "Ready" ? { ...condition, status: "False", lastTransitionTime: now.text } : condition,
  );
}

/** An operator sets this taint to confirm that the machine is off, which lets StatefulSet pods and volumes move. */
export function isOutOfService(node: Node): boolean {
  return (
    nodeReadiness(node) !== "True" &&
    (node.spec?.taints ?? []).some(({ key }) => key === "node.kubernetes.io/out-of-service")
  );
}
