// The gate (ADR 23). A kubelet first starts a pod with a single-writer claim when this controller has cleared it: every other
// node with a pod of that claim has shown, since the new pod was bound, that it could confirm that pod's end. Otherwise the
// wait ends with that pod: through a proof, the out-of-service taint, the deletion of its Node or a forced deletion.
import { clearedCondition, type Lease, type Node, type Pod, type PodCondition } from "@triarch/apimachinery";
import { objectKey, resourceRefs, splitKey } from "@triarch/client";
import { challengeCondition, claimsOf, conditionOf, guardRecordOf, hasStarted, isCleared } from "@triarch/failover";
import { hasEnded, isBeingDeleted, nameOf, nodeReadiness, uidOf } from "@triarch/reconcile";
import { nowOf, queueController, referenceTo, type Controller, type ControllerContext } from "../controller.ts";
import { LostPods } from "./lost-pods.ts";
import { guardKey, keyText } from "./node-silence.ts";

interface Challenge {
  readonly podKey: string;
  readonly nonce: string;
  /** Of the kubelet's Lease, at that time. */
  readonly renewTime: string | undefined;
  readonly sentAtMs: number;
}

const name = "successor-gate";
const pollMs = 2_000;
/** A healthy node responds well within this time. A response to an older challenge no longer counts. */
const challengeMs = 10_000;

export function successorGateController(context: ControllerContext): Controller {
  if (context.options.nodeFailoverMs === undefined) return { name, run: async () => undefined };
  const { client, informers, clock, rng } = context;
  const lostPods = new LostPods(context);
  const pods = informers.get<Pod>(resourceRefs.pods);
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const leases = informers.get<Lease>(resourceRefs.leases).lister;
  const podsUsing = informers.index<Pod>(resourceRefs.pods, "named-claims", claimsOf);
  const recorder = context.recorder("node-controller");
  /** By the uid of a pod that waits. */
  const waitingSinceMs = new Map<string, number>();
  /** By node: the latest. */
  const challenges = new Map<string, Challenge>();

  function needsClearance(pod: Pod): boolean {
    const isBound = (pod.spec?.nodeName ?? "") !== "";
    return isBound && !isCleared(pod) && !hasEnded(pod) && !isBeingDeleted(pod) && !lostPods.mayRunTwice(pod);
  }

  async function reconcile(key: string): Promise<number | void> {
    const pod = pods.lister.get(key);
    if (pod === undefined || !needsClearance(pod)) return;
    const sinceMs = waitingSinceMs.get(uidOf(pod)) ?? clock.monotonicMs();
    waitingSinceMs.set(uidOf(pod), sinceMs);
    const predecessors = hasStarted(pod) ? [] : predecessorsOf(pod);
    // A node that has just returned responds before it has stopped a pod that was deleted meanwhile.
    const wasHeld = conditionOf(pod, clearedCondition) !== undefined;
    const ending = wasHeld ? predecessors.filter(isBeingDeleted) : [];
    const unconfirmed = predecessors.filter((other) => !ending.includes(other) && !isConfirmed(other, sinceMs));
    const [example] = [...ending, ...unconfirmed];
    if (example === undefined) return setCondition(pod, { type: clearedCondition, status: "True" });
    await Promise.all(unconfirmed.map(challenge));
    const isOverdue = clock.monotonicMs() - sinceMs >= challengeMs;
    if (isOverdue || !unconfirmed.map(nodeOf).every(isReady)) await report(pod, example);
    return pollMs;
  }

  function predecessorsOf(pod: Pod): readonly Pod[] {
    const sharing = lostPods.exclusiveClaims(pod).flatMap(podsUsing);
    return sharing.filter((other) => !hasEnded(other) && !["", nodeOf(pod)].includes(nodeOf(other)));
  }

  function isConfirmed(predecessor: Pod, sinceMs: number): boolean {
    const node = nodeOf(predecessor);
    if (!isReady(node)) return false;
    const latest = currentChallenge(node);
    return latest !== undefined && latest.sentAtMs >= sinceMs && hasResponse(node, latest);
  }

  function isReady(node: string): boolean {
    return nodeReadiness(nodes.lister.get(node) ?? {}) === "True";
  }

  function currentChallenge(node: string): Challenge | undefined {
    const latest = challenges.get(node);
    if (latest === undefined || pods.lister.get(latest.podKey) === undefined) return undefined;
    return clock.monotonicMs() - latest.sentAtMs < challengeMs ? latest : undefined;
  }

  function renewTimeOf(node: string): string | undefined {
    return leases.get(`kube-node-lease/${node}`)?.spec?.renewTime;
  }

  function hasResponse(node: string, { podKey, nonce, renewTime }: Challenge): boolean {
    // A kubelet without a guard, such as that of another project, responds to no challenge, so its next heartbeat stands in.
    if (guardRecordOf(leases.get(keyText(guardKey(node)))) === undefined)
      return renewTime === undefined || renewTime !== renewTimeOf(node);
    const { status, message } = conditionOf(pods.lister.get(podKey) ?? {}, challengeCondition) ?? {};
    return status === "True" && message === nonce;
  }

  /** A node has one open challenge, for all pods that wait for it. */
  async function challenge(predecessor: Pod): Promise<void> {
    const node = nodeOf(predecessor);
    const latest = currentChallenge(node);
    if (!isReady(node) || (latest !== undefined && !hasResponse(node, latest))) return;
    const nonce = `${clock.nowMs()}-${rng.int(1_000_000)}`;
    challenges.set(node, {
      podKey: objectKey(predecessor),
      nonce,
      renewTime: renewTimeOf(node),
      sentAtMs: clock.monotonicMs(),
    });
    await setCondition(predecessor, { type: challengeCondition, status: "Unknown", message: nonce });
  }

  async function report(pod: Pod, predecessor: Pod): Promise<void> {
    const message =
      `The pod does not start, because ${nameOf(predecessor)} may still write to its claim on ${nodeOf(predecessor)}, ` +
      "which has not confirmed its end. If that machine is off, give it the taint node.kubernetes.io/out-of-service";
    if (conditionOf(pod, clearedCondition)?.message === message) return;
    await setCondition(pod, { type: clearedCondition, status: "False", message });
    recorder.event(referenceTo(pod, "v1", "Pod"), "Warning", "NotFenced", message);
  }

  async function setCondition(pod: Pod, condition: PodCondition): Promise<void> {
    const conditions = [{ message: null, ...condition, lastTransitionTime: nowOf(clock).text }];
    const patch = { metadata: { uid: uidOf(pod) }, status: { conditions } };
    await client.patch(resourceRefs.pods, splitKey(objectKey(pod)), patch, {
      type: "strategic",
      subresource: "status",
    });
  }

  const controller = queueController(context, name, { concurrency: 8, reconcile });
  pods.onChange(({ type, object }) => {
    if (type !== "deleted" && needsClearance(object)) controller.queue.add(objectKey(object));
    else waitingSinceMs.delete(uidOf(object));
    if (waitingSinceMs.size === 0) return;
    for (const other of lostPods.exclusiveClaims(object).flatMap(podsUsing))
      if (waitingSinceMs.has(uidOf(other))) controller.queue.add(objectKey(other));
  });
  nodes.onChange(({ type, object }) => type === "deleted" && challenges.delete(nameOf(object)));
  return controller;
}

function nodeOf({ spec }: Pod): string {
  return spec?.nodeName ?? "";
}
