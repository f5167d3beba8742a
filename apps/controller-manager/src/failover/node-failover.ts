// Moves the pods of a lost machine, and says what cannot move (ADR 23).
import { isReady, type Lease, type Node, type Pod } from "@triarch/apimachinery";
import { objectKey, resourceRefs } from "@triarch/client";
import {
  failoverCondition,
  holderRecordOf,
  isFencedInPlace,
  mayBecomeFenced,
  planCondition,
  planFlappingTaint,
  podKeyOf,
  type Commitment,
  type HeldPod,
  type Outcome,
} from "@triarch/failover";
import {
  isBeingDeleted,
  nameOf,
  nodeReadiness,
  noExecuteTaints,
  planTaintEviction,
  planNodeHealth,
  uidOf,
} from "@triarch/reconcile";
import { nowOf, queueController, referenceTo, type Controller, type ControllerContext } from "../controller.ts";
import { Fencing, type FencingState } from "./fencing.ts";
import { HolderRecords } from "./holder-records.ts";
import { LostPods, unreachableKey, type PodsByMobility } from "./lost-pods.ts";
import { NodeSilence, suspicionMs } from "./node-silence.ts";

const pollMs = 1_000;
const lateProofPollMs = 3_000;
/** For a node on which nothing is left to do. Any change of its Node ends the wait. */
const slowPollMs = 60_000;

export function nodeFailoverController(context: ControllerContext): Controller {
  const { client, informers, clock, logger } = context;
  const { nodeFailoverMs } = context.options;
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const recorder = context.recorder("node-controller");
  const silence = new NodeSilence(context);
  const fencing = new Fencing(context, silence);
  const lostPods = new LostPods(context);
  const records = new HolderRecords(context);
  const allPods = informers.get<Pod>(resourceRefs.pods);

  async function reconcile(name: string): Promise<number | void> {
    const node = nodes.lister.get(name);
    if (node === undefined) {
      silence.forget(name);
      fencing.forget(name);
      return;
    }
    if (nodeFailoverMs !== undefined) return follow(node, nodeFailoverMs);
    const pods = nodeReadiness(node) === "Unknown" ? lostPods.of(node) : undefined;
    const names = pods && waitingNames(node, pods, [...pods.fenced, ...pods.staying], []);
    const isWaiting = names !== undefined && Object.values(names).some((list) => list.length > 0);
    await report(node, isWaiting ? { reason: "Off", unproven: [], ...names } : undefined, pods);
    if (failoverCondition(node) !== undefined) return slowPollMs;
  }

  /**
   * @param unfenced the pods that no proof will remove
   * @param released by the proof, although the cached record still lists them
   */
  function waitingNames(node: Node, pods: PodsByMobility, unfenced: readonly Pod[], released: readonly HeldPod[]) {
    const isLeaving = (pod: Pod): boolean => isBeingDeleted(pod) && !pods.tied.has(pod);
    const isGone = (held: HeldPod): boolean =>
      allPods.lister.get(podKeyOf(held))?.metadata?.uid !== held.uid && !released.some(({ uid }) => uid === held.uid);
    const gone = records.of(node).flatMap(({ record }) => record.pods.filter(isGone));
    return {
      local: pods.local.map(objectKey),
      tied: [...pods.replaced, ...pods.fenced].filter((pod) => pods.tied.has(pod)).map(objectKey),
      blocking: [...unfenced.filter(isLeaving).map(objectKey), ...gone.map(podKeyOf)],
    };
  }

  async function follow(node: Node, failoverMs: number): Promise<number> {
    const name = nameOf(node);
    const isUnknown = nodeReadiness(node) === "Unknown";
    const silentMs = isUnknown && fencing.isFenced(name) ? Infinity : await silence.measure(node);
    const proof = await fencing.advance(node);
    const isLost = silentMs >= failoverMs || (isUnknown && proof.kind === "fenced");
    if (isUnknown) return evacuate(node, proof, isLost);
    if (failoverCondition(node) !== undefined) await lostPods.finishMoves(node);
    if (isLost && silence.isMinority()) await markUnknown(node, silentMs);
    else await report(node, undefined, undefined);
    const quietMs = Math.max(silentMs, silence.ofKubelet(name), silence.ofGuard(name));
    return quietMs < suspicionMs ? suspicionMs - quietMs : Math.min(pollMs, failoverMs);
  }

  async function evacuate(node: Node, proof: FencingState, isLost: boolean): Promise<number> {
    const pods = lostPods.of(node);
    // The node controller adds the taint at the rate that the zone's health allows.
    const mayEvict = isLost && noExecuteTaints(node).some(({ key }) => key === unreachableKey);
    const isDue = (pod: Pod): boolean => mayEvict && lostPods.leavesEarly(pod);
    const isOverdue = (pod: Pod): boolean =>
      planTaintEviction(pod, node, clock.nowMs(), clock.nowMs()).kind === "evict";
    const hasStopped = (pod: Pod): boolean => proof.kind === "fenced" && isCovered(pod, proof.commitment);
    const isMobile = (pod: Pod): boolean => !pods.tied.has(pod);
    const replaceable = pods.replaced.filter(
      (pod) => isMobile(pod) && !isBeingDeleted(pod) && lostPods.leavesEarly(pod),
    );
    if (mayEvict) await Promise.all(replaceable.map((pod) => lostPods.evict(pod)));
    const inPlace = pods.staying.filter(isFencedInPlace);
    const fenced = pods.fenced.filter((pod) => isMobile(pod) || isBeingDeleted(pod));
    const leaving = [
      ...fenced.filter((pod) => isDue(pod) || isOverdue(pod)),
      ...[...fenced, ...inPlace].filter(isBeingDeleted),
    ];
    const moving = [...new Set(leaving)].filter(hasStopped);
    const stillReady = [...pods.fenced.filter(isFencedInPlace), ...inPlace].filter(isReady);
    const marking = stillReady.filter((pod) => hasStopped(pod) && !moving.includes(pod));
    const isProven = ({ uid, isFenced }: HeldPod): boolean =>
      [...moving, ...pods.fenced.filter(hasStopped)].some((pod) => uidOf(pod) === uid) ||
      (isFenced && proof.kind === "fenced" && proof.commitment?.kept.includes(uid) === false);
    const releases = records.of(node).map((cached) => ({ cached, proven: cached.record.pods.filter(isProven) }));
    const released = releases.flatMap(({ proven }) => proven);
    const hasWrites = moving.length + marking.length + released.length > 0;
    // Read after the pods: a node that returns later than this claims its pods, and the writes below then fail.
    if (hasWrites && (await fencing.isStillFenced(nameOf(node)))) {
      // Before the moves, so that a pod which only its object shows to be fenced is still there if this fails.
      for (const { cached, proven } of releases) if (proven.length > 0) await records.release(cached, proven);
      await Promise.all([
        ...moving.map((pod) => lostPods.move(pod)),
        ...marking.map((pod) => lostPods.markStopped(pod)),
      ]);
    }
    const unmarked = inPlace.filter((pod) => isReady(pod) && !hasStopped(pod));
    const waiting = [...fenced.filter((pod) => !moving.includes(pod)), ...unmarked];
    const unfenced = pods.staying.filter((pod) => !isFencedInPlace(pod));
    const names = { unproven: waiting.map(objectKey), ...waitingNames(node, pods, unfenced, released) };
    const hasStuckPods = proof.kind === "noProof" && Object.values(names).some((list) => list.length > 0);
    if (isLost || hasStuckPods) await report(node, { ...stageOf(proof, waiting.every(hasStopped)), ...names }, pods);
    const hasWork = replaceable.length > 0 || hasWrites || fenced.some(hasStopped);
    if (proof.kind === "pending" || !isLost || hasWork) return pollMs;
    // A witness may return, or pass on the node's token.
    return waiting.length + pods.staying.length + releases.length > 0 ? lateProofPollMs : slowPollMs;
  }

  async function markUnknown(node: Node, silentMs: number): Promise<void> {
    const health = planNodeHealth(node, Infinity, { graceMs: 0 }, nowOf(clock));
    if (health.kind !== "silent") return;
    logger.warn({ node: nameOf(node), silentMs: Math.round(silentMs) }, "the node's machine is lost");
    const next = { ...node, status: { ...node.status, conditions: health.conditions } };
    await client.update<Node>(resourceRefs.nodes, next, { subresource: "status" });
  }

  async function report(node: Node, outcome: Outcome | undefined, pods: PodsByMobility | undefined): Promise<void> {
    const key = { name: nameOf(node) };
    const metadata = { resourceVersion: node.metadata?.resourceVersion };
    const taints = planFlappingTaint(node, outcome !== undefined && outcome.reason !== "Off", clock.nowMs());
    if (taints !== undefined)
      return void (await client.patch(resourceRefs.nodes, key, { metadata, spec: { taints } }, { type: "merge" }));
    const conditions = planCondition(node, outcome, clock.nowMs());
    if (conditions === undefined) return;
    await client.patch(
      resourceRefs.nodes,
      key,
      { metadata, status: { conditions } },
      { type: "strategic", subresource: "status" },
    );
    const warn = (pod: Pod, reason: string, message: string): void =>
      recorder.event(referenceTo(pod, "v1", "Pod"), "Warning", reason, message);
    if (failoverCondition(node)?.status !== "True")
      for (const pod of pods?.local ?? [])
        warn(pod, "WaitingForMachine", `The pod waits for ${key.name}, which has its data`);
    if (outcome?.reason === "NoProof")
      for (const pod of pods?.fenced.filter((pod) => !pods.tied.has(pod)) ?? [])
        warn(pod, "NotFenced", `The pod may still run on ${key.name}: ${outcome.why}`);
  }

  const controller = queueController(context, "node-failover", { concurrency: 64, reconcile });
  nodes.onChange(({ object }) => controller.queue.add(nameOf(object)));
  const followLost = (name = ""): void => {
    if (nodeReadiness(nodes.lister.get(name) ?? {}) === "Unknown" && nodeFailoverMs === undefined)
      controller.queue.add(name);
  };
  // With node failover, a lost node is polled.
  allPods.onChange(
    ({ type, object }) => (type === "deleted" || isBeingDeleted(object)) && followLost(object.spec?.nodeName),
  );
  informers.get<Lease>(resourceRefs.leases).onChange(({ object }) => followLost(holderRecordOf(object)?.node));
  return controller;
}

/** Any pod can get the annotation after the loss, and only some would be listed as kept. */
function isCovered(pod: Pod, commitment: Commitment | undefined): boolean {
  if (commitment === undefined || commitment.kept.includes(pod.metadata?.uid ?? "")) return false;
  if (!isFencedInPlace(pod)) return true;
  const isListed = commitment.fenced?.includes(pod.metadata?.uid ?? "") === true;
  // A verdict that is stored for a guard of 0.4.0 has no id, and that guard ignored the annotation.
  return isListed || (commitment.id !== undefined && mayBecomeFenced(pod));
}

function stageOf(
  proof: FencingState,
  areAllCovered: boolean,
): { reason: "Fencing" | "Fenced" } | { reason: "NoProof"; why: string } {
  if (proof.kind === "pending") return { reason: "Fencing" };
  if (proof.kind === "noProof") return { reason: "NoProof", why: proof.reason };
  return areAllCovered
    ? { reason: "Fenced" }
    : { reason: "NoProof", why: "the node did not know that it must stop them" };
}
