import { isReady, type ControllerRevision, type DaemonSet, type Node, type Pod } from "@triarch/apimachinery";
import { nextBackoffMs } from "@triarch/base";
import { objectKey, resourceRefs, splitKey } from "@triarch/client";
import {
  controllerOf,
  daemonPlacement,
  daemonPod,
  isBeingDeleted,
  nameOf,
  planDaemonSet,
  revisionLabel,
  soonest,
  stableJson,
  targetNodeOf,
  uidOf,
} from "@triarch/reconcile";
import { nodeIndex, type Controller, type ControllerContext } from "../controller.ts";
import { ignore, settleAll } from "../toolkit/errors.ts";
import { pruneRevisions, recordRevision } from "../toolkit/history-control.ts";
import type { OwnerControl } from "../toolkit/owner-control.ts";
import { ownerController } from "../toolkit/owner-controller.ts";
import { createPods, deletePods, inBatches } from "../toolkit/pod-control.ts";

/** A kubelet that rejects a pod would otherwise get a replacement in a tight loop. */
const backoffFirstMs = 1_000;
const backoffMaxMs = 900_000;
const nodeBatchMs = 50;

/** Keeps one pod of each DaemonSet on every eligible node. */
export function daemonSetController(context: ControllerContext): Controller {
  const { informers, clock } = context;
  const nodes = informers.get<Node>(resourceRefs.nodes);
  /** By set, generation and node. An entry is dropped `backoffMaxMs` after it expired. */
  const backoffs = new Map<string, { readonly delayMs: number; readonly untilMs: number }>();

  async function reconcile(set: DaemonSet, control: OwnerControl): Promise<number | void> {
    if (isBeingDeleted(set)) return;
    const history = await control.claim<ControllerRevision>(resourceRefs.controllerRevisions, set.spec?.selector);
    const revision = await recordRevision(context, control, { owner: set, history, hashLabel: revisionLabel });
    const hash = hashOf(revision);
    const pods = await control.claim<Pod>(resourceRefs.pods, set.spec?.selector);
    const plan = planDaemonSet(set, { pods, nodes: nodes.lister.list(), hash }, clock.nowMs());
    // The pod's watch event is on its way, and triggers the next reconcile.
    if (await isAnyReadyNow(plan.presumedUnready)) return;
    for (const [key, { untilMs }] of backoffs) if (clock.monotonicMs() > untilMs + backoffMaxMs) backoffs.delete(key);
    const waitsMs = plan.ended.map((pod) => takeBackoff(set, pod));
    const ended = plan.ended.filter((_, i) => waitsMs[i] === 0);
    for (const pod of ended) recordEnded(control, pod);
    await settleAll([
      createPods(
        control,
        plan.createOn.map((nodeName) => daemonPod(set, hash, nodeName)),
      ),
      deletePods(control, [...plan.remove, ...ended]),
      control.updateStatus(plan.status),
    ]);
    const used = new Set([hash, ...pods.map(hashOf)]);
    await pruneRevisions(
      control,
      set,
      history.filter((entry) => !used.has(hashOf(entry))),
    );
    return soonest([plan.againAfterMs, ...waitsMs]);
  }

  /** Reads past the cache, which can lag behind the template: a rollout would then replace working pods all at once. */
  async function isAnyReadyNow(pods: readonly Pod[]): Promise<boolean> {
    let found = false;
    await inBatches(pods, async (pod) => {
      if (found) return;
      const stored = await context.reader.get<Pod>(resourceRefs.pods, splitKey(objectKey(pod))).catch(ignore(404));
      if (stored !== undefined && isReady(stored)) found = true;
    });
    return found;
  }

  /** @returns the time left; at 0 the pod may be replaced, and the next back-off has begun */
  function takeBackoff(set: DaemonSet, pod: Pod): number {
    const key = `${uidOf(set)}/${set.metadata?.generation}/${targetNodeOf(pod)}`;
    const [last, nowMs] = [backoffs.get(key), clock.monotonicMs()];
    if (last !== undefined && last.untilMs > nowMs) return last.untilMs - nowMs;
    const delayMs = nextBackoffMs(last?.delayMs ?? 0, { firstMs: backoffFirstMs, maxMs: backoffMaxMs });
    backoffs.set(key, { delayMs, untilMs: nowMs + delayMs });
    return 0;
  }

  function hasPodOn(set: DaemonSet, node: Node): boolean {
    const bound = informers.get<Pod>(resourceRefs.pods).lister.byIndex(nodeIndex, nameOf(node));
    return bound.some((pod) => controllerOf(pod)?.uid === uidOf(set));
  }

  const controller = ownerController<DaemonSet>(context, {
    name: "daemonset",
    ref: resourceRefs.daemonSets,
    dependents: [resourceRefs.pods, resourceRefs.controllerRevisions],
    selectorOf: (set) => set.spec?.selector,
    reconcile,
  });
  nodes.onChange((event) => {
    if (event.type === "updated" && placementInputs(event.previous) === placementInputs(event.object)) return;
    for (const set of informers.get<DaemonSet>(resourceRefs.daemonSets).lister.list()) {
      // A NoSchedule taint neither adds nor removes a pod. As in Kubernetes, the status follows with the next reconcile.
      if (event.type === "updated" && daemonPlacement(set)(event.object) === "keep") continue;
      // Likewise, a deleted node counts until the pod garbage collector has removed its pod.
      if (event.type === "deleted" && hasPodOn(set, event.object)) continue;
      controller.queue.addAfter(objectKey(set), nodeBatchMs);
    }
  });
  return controller;
}

function hashOf(object: Pod | ControllerRevision): string {
  return object.metadata?.labels?.[revisionLabel] ?? "";
}

function placementInputs(node: Node): string {
  return stableJson([node.metadata?.labels, node.spec?.taints]);
}

function recordEnded(control: OwnerControl, pod: Pod): void {
  const subject = `daemon pod ${objectKey(pod)} on node ${targetNodeOf(pod)}`;
  if (pod.status?.phase === "Failed")
    control.event("Warning", "FailedDaemonPod", `Found failed ${subject}, will try to kill it`);
  else control.event("Normal", "SucceededDaemonPod", `Found succeeded ${subject}, will try to delete it`);
}
