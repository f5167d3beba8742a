import type { Node, Pod } from "@triarch/apimachinery";
import { ApiError, objectKey, resourceRefs, splitKey } from "@triarch/client";
import { isFencedInPlace } from "@triarch/failover";
import {
  disruptionConditions,
  nodeReadiness,
  noExecuteTaints,
  planTaintEviction,
  stableJson,
} from "@triarch/reconcile";
import {
  nodeIndex,
  nowOf,
  queueController,
  referenceTo,
  type Controller,
  type ControllerContext,
} from "../controller.ts";
import { LostPods, unreachableKey } from "../failover/lost-pods.ts";

const notReadyKey = "node.kubernetes.io/not-ready";
const reason = {
  reason: "DeletionByTaintManager",
  message: "Taint manager: deleting due to NoExecute taint",
} as const;

export function taintEvictionController(context: ControllerContext): Controller {
  const { client, informers, clock } = context;
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const pods = informers.get<Pod>(resourceRefs.pods);
  const recorder = context.recorder("taint-eviction-controller");
  /** Pods that tolerate a taint for a limited time, with the wall time when they were first seen. One entry per pod. */
  const waiting = new Map<string, { readonly uid: string; readonly sinceMs: number }>();
  const lostPods = new LostPods(context);

  /**
   * A pod that must not run twice leaves an unreachable node only through node failover. A node that is not ready may
   * still be able to stop it, and the gate holds its successor back. No gate does that for a pod that is fenced in place.
   */
  function awaitsProof(pod: Pod, node: Node): boolean {
    if (context.options.nodeFailoverMs === undefined || !lostPods.needsProof(pod)) return false;
    return nodeReadiness(node) !== "False" || isFencedInPlace(pod);
  }

  function seenBy(pod: Pod, node: Node | undefined): Node | undefined {
    if (node === undefined || nodeReadiness(node) === "True") return node;
    if (!awaitsProof(pod, node) && !lostPods.wouldComeBack(pod, node)) return node;
    const taints = noExecuteTaints(node).filter(({ key }) => key !== unreachableKey && key !== notReadyKey);
    return { ...node, spec: { ...node.spec, taints } };
  }

  async function reconcile(key: string): Promise<number | void> {
    const pod = pods.lister.get(key);
    const nodeName = pod?.spec?.nodeName ?? "";
    if (pod === undefined || nodeName === "") {
      waiting.delete(key);
      return;
    }
    const uid = pod.metadata?.uid ?? "";
    const node = seenBy(pod, nodes.lister.get(nodeName));
    const nowMs = clock.nowMs();
    const known = waiting.get(key);
    const sinceMs = known?.uid === uid ? known.sinceMs : nowMs;
    const plan = planTaintEviction(pod, node, sinceMs, nowMs);
    switch (plan.kind) {
      case "stay":
        if (waiting.delete(key) && noExecuteTaints(node).length === 0)
          recorder.event(
            referenceTo(pod, "v1", "Pod"),
            "Normal",
            "TaintManagerEviction",
            `Cancelling deletion of Pod ${key}`,
          );
        return;
      case "wait":
        waiting.set(key, { uid, sinceMs });
        return plan.forMs;
      case "evict":
        waiting.delete(key);
        await evict(pod, key);
    }
  }

  async function evict(pod: Pod, key: string): Promise<void> {
    const uid = pod.metadata?.uid ?? "";
    recorder.event(referenceTo(pod, "v1", "Pod"), "Normal", "TaintManagerEviction", `Marking for deletion Pod ${key}`);
    const patch = { metadata: { uid }, status: { conditions: disruptionConditions(pod, reason, nowOf(clock)) } };
    try {
      await client.patch(resourceRefs.pods, splitKey(key), patch, { type: "strategic", subresource: "status" });
      await client.delete(resourceRefs.pods, splitKey(key), { preconditions: { uid } });
    } catch (error) {
      // Gone, or another pod has the name now.
      if (!(error instanceof ApiError) || (error.code !== 404 && error.code !== 409)) throw error;
    }
  }

  const controller = queueController(context, "taint-eviction", { concurrency: 8, reconcile });
  pods.onChange((event) => {
    const node = nodes.lister.get(event.object.spec?.nodeName ?? "");
    if (noExecuteTaints(node).length === 0 && !waiting.has(objectKey(event.object))) return;
    if (event.type === "updated" && podFacts(event.object) === podFacts(event.previous)) return;
    controller.queue.add(objectKey(event.object));
  });
  nodes.onChange((event) => {
    const taintsOf = (node: Node): string => stableJson(noExecuteTaints(node));
    if (event.type === "updated" && taintsOf(event.object) === taintsOf(event.previous)) return;
    for (const pod of pods.lister.byIndex(nodeIndex, event.object.metadata?.name ?? ""))
      controller.queue.add(objectKey(pod));
  });
  return controller;
}

/** The fields of a pod that decide whether it is evicted. */
function podFacts(pod: Pod): string {
  return stableJson([pod.spec?.nodeName, pod.spec?.tolerations, pod.metadata?.deletionTimestamp]);
}
