// What the drain of a cordoned node does about its local-path volumes. The controller manager moves a volume once its pods
// are evicted, so the plan decides which pods to hold back, and what the drain still waits for.
//
// Invariants, checked by test/volume-drain.test.ts:
//  D1. A pod whose volumes are to follow it is evicted only while each has a whole, current standby and no obstacle.
//  D2. The drain ends only when those volumes have left, and the successor of each pod that was ready is ready.
//  D3. With `movesAllVolumes`, it ends only when the node has no volume and no other copy that is the only one.
import {
  handoverRequestOf,
  holdingOf,
  isReady,
  keepsStandbys,
  localPathNode,
  type PersistentVolume,
  type Pod,
} from "@triarch/apimachinery";
import {
  claimKeyOf,
  claimNamesOf,
  hasEnded,
  isBeingDeleted,
  nameOf,
  standbyOf,
  volumeGroups,
  type Group,
  type VolumeUsers,
} from "@triarch/reconcile";
import { handoverText } from "./handover-state.ts";
import { onlyCopiesOn, onlyCopyRemedy } from "./only-copies.ts";
import { standbyLack, type NodesByName } from "./standby-state.ts";

export interface DrainOptions {
  /** The machine leaves for good, so the volumes that no pod uses move too, and none may stay. */
  readonly movesAllVolumes?: boolean | undefined;
  /** Pods are evicted although their volumes cannot follow, and their successors are not awaited. */
  readonly acceptsDowntime?: boolean | undefined;
}

export interface DrainFacts extends VolumeUsers, DrainOptions {
  readonly node: string;
  readonly nodes: NodesByName;
  readonly nowMs: number;
  /** The controller manager has had the time to note the obstacles that the cordon has caused. */
  readonly isSettled: boolean;
  /** From the previous plan of this drain. */
  readonly seen: SeenVolumes;
}

/** By name, for the volumes that were on the node during this drain: whether a pod of theirs was ready. */
export type SeenVolumes = ReadonlyMap<string, boolean>;

export interface Hindrance {
  /** A pod or a claim, as `namespace/name`, or a description. */
  readonly subject: string;
  readonly message: string;
  /** It probably lasts until the operator acts. */
  readonly isBlocked: boolean;
}

export interface VolumeDrain {
  /** The pods that must not be evicted now. */
  readonly held: readonly Hindrance[];
  /** What else the drain waits for. */
  readonly awaited: readonly Hindrance[];
  /** Each needs a request for a move, with an id that begins with `drainRequestPrefix`. */
  readonly moves: readonly PersistentVolume[];
  readonly seen: SeenVolumes;
}

type Cause = Omit<Hindrance, "subject">;

export const drainRequestPrefix = "drain-";
const retryMs = 60_000;
/** For a controller to replace a pod that has gone with its volume. */
const successorMsMax = 15_000;
/** A new leader has not seen the drain begin, and awaits the successors of the volumes that have left within this time. */
const recentMs = 600_000;

/** The volumes whose namespaces' pods the plan needs. */
export function concernsDrain(volume: PersistentVolume, facts: Pick<DrainFacts, "node" | "seen" | "nowMs">): boolean {
  const { handover } = holdingOf(volume) ?? {};
  const isInvolved = [localPathNode(volume), handover?.from.node, handover?.to].includes(facts.node);
  return isInvolved || awaitsSuccessor(volume, facts);
}

/** A DaemonSet would put its pod back, a mirror pod belongs to the kubelet, and a pod that has finished runs nothing. */
export function needsEviction(pod: Pod): boolean {
  const controller = pod.metadata?.ownerReferences?.find((owner) => owner.controller === true);
  const isMirror = pod.metadata?.annotations?.["kubernetes.io/config.mirror"] !== undefined;
  return controller?.kind !== "DaemonSet" && !isMirror && !hasEnded(pod);
}

export function planVolumeDrain(facts: DrainFacts): VolumeDrain {
  const [held, awaited, moves]: [Hindrance[], Hindrance[], PersistentVolume[]] = [[], [], []];
  const seen = new Map(facts.seen);
  for (const group of volumeGroups(facts)) {
    const [first = {}] = group.volumes;
    if (!group.volumes.some((volume) => concernsDrain(volume, facts))) continue;
    const running = group.pods.filter((pod) => pod.spec?.nodeName === facts.node && !isBeingDeleted(pod));
    if (group.holder === facts.node)
      for (const name of group.volumes.map(nameOf)) seen.set(name, seen.get(name) === true || running.some(isPodReady));
    const step = stepOf(group, running, facts);
    if (step === "evict") continue;
    if (step === "request") moves.push(first);
    const cause = step === "request" ? waiting("a move is requested") : step;
    const evictable = running.filter(needsEviction);
    held.push(...evictable.map((pod) => ({ ...cause, subject: podKeyOf(pod) })));
    if (evictable.length === 0) awaited.push({ ...cause, subject: claimKeyOf(first) });
  }
  if (facts.movesAllVolumes === true)
    for (const subject of onlyCopiesOn(facts.node, facts.nodes, facts.volumes))
      awaited.push({ subject, message: `no other node has that; ${onlyCopyRemedy(subject)}`, isBlocked: true }); // D3
  return { held, awaited, moves, seen };
}

/** @returns `evict` if the group hinders nothing */
function stepOf(group: Group, running: readonly Pod[], facts: DrainFacts): Cause | "evict" | "request" {
  const { node, nodes, movesAllVolumes, acceptsDowntime } = facts;
  const busy = group.volumes.find((volume) => holdingOf(volume)?.handover ?? handoverRequestOf(volume));
  if (busy !== undefined) return waiting(handoverText(busy, nodes) ?? "");
  if (group.holder !== node) return acceptsDowntime ? "evict" : (successorCause(group, facts) ?? "evict"); // D2
  const own = nodes.get(node);
  if (own === undefined || !isReady(own))
    return movesAllVolumes
      ? blocked(`${node} is not ready; bring it back, or run \`triarch volume promote --from ${node}\``)
      : "evict";
  const isLeaving = isLeavingNode(group, facts);
  if (running.length === 0 && !isLeaving) return movesAllVolumes ? unusedStep(group, facts) : "evict";
  if (acceptsDowntime && !movesAllVolumes) return "evict";
  const staying = running.find((pod) => !needsEviction(pod));
  const isOnlyStaying = !isLeaving && !running.some(needsEviction);
  if (!movesAllVolumes && (isOnlyStaying || !isToFollow(group, facts))) return "evict";
  if (staying !== undefined) return blocked(`its volume is used by ${podKeyOf(staying)}, which no drain evicts`);
  if (!facts.isSettled) return waiting("checking its standby");
  const cause = group.volumes.map((volume) => standbyCause(volume, facts)).find((found) => found !== undefined); // D1
  return cause ?? (running.length > 0 ? "evict" : waiting("waiting for its volume to follow its pod"));
}

/** Otherwise its pods wait for the node, as they do without standbys. */
function isToFollow({ volumes }: Group, { node, nodes }: DrainFacts): boolean {
  const holdings = volumes.map(holdingOf);
  return (
    [...nodes.values()].some((other) => nameOf(other) !== node && keepsStandbys(other)) &&
    holdings.some((holding) => holding?.lagMs !== undefined) &&
    !holdings.some((holding) => holding?.isOptedOut)
  );
}

/** An evicted pod that has ended stays until its volumes have left, and is no longer one of the group's. */
function isLeavingNode({ volumes, pods: own }: Group, { pods }: DrainFacts): boolean {
  const claims = new Set(volumes.map(claimKeyOf));
  const usesThem = (pod: Pod): boolean =>
    claimNamesOf(pod).some((name) => claims.has(`${pod.metadata?.namespace}/${name}`));
  return own.some(({ spec }) => !spec?.nodeName) || pods.some((pod) => isBeingDeleted(pod) && usesThem(pod));
}

function standbyCause(volume: PersistentVolume, { nodes, nowMs }: DrainFacts): Cause | undefined {
  const [claim, standby] = [claimKeyOf(volume), standbyOf(volume, nodes)];
  const move = `run \`triarch volume move ${claim}\``;
  if (standby === undefined) return blocked(`${claim} has no standby; ${move}, or delete the claim`);
  const { obstacle } = standby;
  if (obstacle !== undefined) {
    const remedy = {
      plain: "",
      tied: `; ${move}`,
      noRoom: "; make room there",
      noNode: "; add or uncordon a node that fits",
      onlyNode: "; add a node",
    }[obstacle.code];
    return blocked(`${claim} cannot move, because ${obstacle.message}${remedy}`);
  }
  const lack = standbyLack(standby, nowMs);
  return lack === undefined
    ? undefined
    : waiting(`${claim} cannot move yet, because ${lack}; wait, or ${move} with --node`);
}

function unusedStep({ volumes }: Group, { nowMs, isSettled }: DrainFacts): Cause | "request" {
  const failed = volumes
    .map((volume) => holdingOf(volume)?.outcome)
    .find((outcome) => outcome?.state === "failed" && outcome.id.startsWith(drainRequestPrefix));
  if (failed !== undefined && Math.abs(nowMs - failed.atMs) < retryMs)
    return blocked(`it has not moved, because ${failed.message}; correct that, or delete the claim`);
  return isSettled ? "request" : waiting("checking its standby");
}

function successorCause({ holder, volumes, pods }: Group, facts: DrainFacts): Cause | undefined {
  const left = volumes.find((volume) => awaitsSuccessor(volume, facts));
  if (left === undefined) return undefined;
  const successors = pods.filter((pod) => !isBeingDeleted(pod));
  const unready = successors.find((pod) => !isPodReady(pod));
  if (unready !== undefined) return waiting(`it is on ${holder}, where ${podKeyOf(unready)} is not ready yet`);
  const isDue = Math.abs(facts.nowMs - (holdingOf(left)?.outcome?.atMs ?? 0)) < successorMsMax;
  return successors.length === 0 && isDue ? waiting(`it is on ${holder}, and has no pod yet`) : undefined;
}

function awaitsSuccessor(
  volume: PersistentVolume,
  { node, seen, nowMs }: Pick<DrainFacts, "node" | "seen" | "nowMs">,
): boolean {
  const { outcome, keepers } = holdingOf(volume) ?? {};
  const hasJustLeft =
    outcome?.kind === "drain" && outcome.state === "done" && nowMs - outcome.atMs < recentMs && keepers?.includes(node);
  return seen.get(nameOf(volume)) ?? hasJustLeft === true;
}

function isPodReady({ status }: Pod): boolean {
  return status?.conditions?.some((condition) => condition.type === "Ready" && condition.status === "True") === true;
}

function podKeyOf({ metadata }: Pod): string {
  return `${metadata?.namespace}/${metadata?.name}`;
}

function waiting(message: string): Cause {
  return { message, isBlocked: false };
}

function blocked(message: string): Cause {
  return { message, isBlocked: true };
}
