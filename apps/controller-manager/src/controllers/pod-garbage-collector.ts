import type { Node, Pod, PodCondition } from "@triarch/apimachinery";
import { ApiError, objectKey, resourceRefs, splitKey } from "@triarch/client";
import {
  disruptionConditions,
  hasEnded,
  isBeingDeleted,
  isOutOfService,
  nameOf,
  planPodGarbage,
  terminatedPodsMax,
} from "@triarch/reconcile";
import { nodeIndex, nowOf, queueController, type Controller, type ControllerContext } from "../controller.ts";

/** The interval between rounds. */
const roundMs = 20_000;
/**
 * A node must be missing from the cache this long, by the local clock, before its absence is confirmed with the API.
 */
const quarantineMs = 40_000;
const everything = "all";
const reason = { reason: "DeletionByPodGC", message: "PodGC: node no longer exists" } as const;

export function podGarbageCollector(context: ControllerContext): Controller {
  const { client, informers, clock, logger } = context;
  const { terminatedPodGcThreshold: threshold = terminatedPodsMax } = context.options;
  const pods = informers.get<Pod>(resourceRefs.pods);
  const nodes = informers.get<Node>(resourceRefs.nodes);
  /** When each node that pods refer to was first found missing. */
  const missing = new Map<string, number>();

  async function round(): Promise<number> {
    const known = new Map(nodes.lister.list().map((node) => [node.metadata?.name ?? "", node]));
    const plan = planPodGarbage(pods.lister.list(), known, threshold > 0 ? threshold : Infinity);
    const stranded = [...known.values()]
      .filter(isOutOfService)
      .flatMap((node) => pods.lister.byIndex(nodeIndex, nameOf(node)))
      .filter(isBeingDeleted);
    for (const pod of [...plan.terminated, ...plan.unplaced, ...stranded]) await failAndDelete(pod);
    for (const name of missing.keys()) if (!plan.orphaned.has(name)) missing.delete(name);
    for (const [name, orphans] of plan.orphaned) {
      const sinceMs = missing.get(name) ?? clock.monotonicMs();
      missing.set(name, sinceMs);
      if (clock.monotonicMs() - sinceMs < quarantineMs || (await exists(name))) continue;
      logger.info({ node: name, pods: orphans.length }, "deleting the pods of a deleted node");
      for (const pod of orphans) await failAndDelete(pod, disruptionConditions(pod, reason, nowOf(clock)));
    }
    return roundMs;
  }

  async function exists(name: string): Promise<boolean> {
    try {
      await client.get<Node>(resourceRefs.nodes, { name });
      return true;
    } catch (error) {
      if (isSettled(error)) return false;
      throw error;
    }
  }

  /** A Job counts a pod only once its phase is terminal. */
  async function failAndDelete(pod: Pod, conditions?: readonly PodCondition[]): Promise<void> {
    if (!hasEnded(pod)) {
      const patch = { metadata: { uid: pod.metadata?.uid }, status: { phase: "Failed", conditions } };
      try {
        await client.patch(resourceRefs.pods, splitKey(objectKey(pod)), patch, {
          type: "strategic",
          subresource: "status",
        });
      } catch (error) {
        if (!isSettled(error)) throw error;
      }
    }
    await forceDelete(pod);
  }

  async function forceDelete(pod: Pod): Promise<void> {
    const options = { gracePeriodSeconds: 0, preconditions: { uid: pod.metadata?.uid ?? "" } };
    try {
      await client.delete(resourceRefs.pods, splitKey(objectKey(pod)), options);
    } catch (error) {
      if (!isSettled(error)) throw error;
    }
  }

  const controller = queueController(context, "pod-garbage-collector", { concurrency: 1, reconcile: round });
  controller.queue.add(everything);
  // The volumes of these pods stay attached until the pods are gone.
  pods.onChange(({ type, object }) => {
    const node =
      type === "updated" && isBeingDeleted(object) ? nodes.lister.get(object.spec?.nodeName ?? "") : undefined;
    if (node !== undefined && isOutOfService(node)) controller.queue.add(everything);
  });
  nodes.onChange(({ object }) => isOutOfService(object) && controller.queue.add(everything));
  return controller;
}

/** Whether the pod is gone, or has been replaced by another of the same name. */
function isSettled(error: unknown): boolean {
  return error instanceof ApiError && (error.code === 404 || error.code === 409);
}
