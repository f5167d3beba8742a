// Begins a handover: on an administrator's request, for pods that leave a cordoned node, or for a lost node.
import {
  fileRestoreOf,
  groupVolumesMax,
  handoverRequestOf,
  holdingOf,
  isEvicted,
  isReady,
  keepsStandbys,
  missingPartOf,
  volumeReportOf,
  type HandoverRequest,
  type Node,
  type Pod,
} from "@triarch/apimachinery";
import { controllerOf, isBeingDeleted } from "../objects.ts";
import { claimKeyOf } from "../volume-fit.ts";
import { nameOf } from "../workload.ts";
import { endHandover, enterPhase, type HandoverOrder } from "./handover-steps.ts";
import { podKeyOf, type Group, type HoldingFacts, type VolumeWrite } from "./holding-facts.ts";
import { promotionOf } from "./promotion.ts";
import type { StandbyChoice } from "./standby-choice.ts";

/** After a handover that has failed, before one begins without a request. */
const retryMs = 30_000;
const automaticPrefix = "auto-";

/** @returns undefined if none is due */
export function startHandover(
  facts: HoldingFacts,
  choice: StandbyChoice,
  group: Group,
): readonly VolumeWrite[] | undefined {
  const requesting = group.volumes.find((volume) => handoverRequestOf(volume) !== undefined);
  const request = requesting && handoverRequestOf(requesting);
  if (requesting !== undefined && request !== undefined) {
    const started = request.kind === "move" ? move(facts, choice, group, request) : promote(facts, group, request);
    return typeof started === "string" ? [endHandover(facts, requesting, request, "failed", started)] : started;
  }
  const hasJustFailed = group.volumes.some((volume) => {
    const outcome = holdingOf(volume)?.outcome;
    return outcome?.state === "failed" && isAutomatic(outcome.id) && Math.abs(facts.nowMs - outcome.atMs) < retryMs;
  });
  return hasJustFailed ? undefined : (followPods(facts, group) ?? promoteByItself(facts, group));
}

function move(
  facts: HoldingFacts,
  choice: StandbyChoice,
  group: Group,
  { id, to: named }: HandoverRequest,
): readonly VolumeWrite[] | string {
  const holder = facts.nodes.get(group.holder);
  const problem = sourceProblemOf(group, holder);
  if (problem !== undefined) return problem;
  const unowned = group.pods.find((pod) => controllerOf(pod) === undefined && !isBeingDeleted(pod));
  if (unowned !== undefined) return `no controller would replace its pod ${podKeyOf(unowned)}; delete that first`;
  const { standby, obstacle } = named === undefined ? choice.choose(group) : { standby: named };
  const target = facts.nodes.get(standby ?? "");
  if (standby === undefined || target === undefined) return obstacle?.message ?? `there is no node ${standby}`;
  if (target === holder && group.volumes.every((volume) => volumeReportOf(holder, volume)?.kind === "pooled"))
    return `it is already in the pool of ${standby}`;
  const order = orderOf(group, { id, kind: "move", to: standby });
  return choice.obstacleOn(group, target)?.message ?? enterPhase(facts, group.volumes, order, "copying") ?? [];
}

function promote(facts: HoldingFacts, group: Group, { id, to }: HandoverRequest): readonly VolumeWrite[] | string {
  const promotion = promotionOf(facts, group, to);
  if (promotion.kind !== "possible") return promotion.message;
  const order = orderOf(group, { id, kind: "promotion", to: promotion.candidate.node });
  return enterPhase(facts, group.volumes, order, "arriving") ?? [];
}

/** Its pods have been evicted from a cordoned node, or their successors wait for a node. */
function followPods(facts: HoldingFacts, group: Group): readonly VolumeWrite[] | undefined {
  const holder = facts.nodes.get(group.holder);
  const holdings = group.volumes.map(holdingOf);
  const to = holdings[0]?.standby;
  if (holder?.spec?.unschedulable !== true || to === undefined || sourceProblemOf(group, holder)) return undefined;
  if (holdings.some((holding) => holding?.standby !== to || holding.obstacle !== undefined)) return undefined;
  const isUnbound = (pod: Pod): boolean => !pod.spec?.nodeName && !isBeingDeleted(pod);
  // An evicted pod that has ended stays until the final copy is made.
  const all = group.volumes.flatMap((volume) => facts.podsUsing(claimKeyOf(volume)));
  const isWanted = group.pods.some(isUnbound) || all.some((pod) => isBeingDeleted(pod) && isEvicted(pod));
  if (!isWanted || !group.pods.every((pod) => isUnbound(pod) || isBeingDeleted(pod))) return undefined;
  return enterPhase(facts, group.volumes, orderOf(group, { id: automaticId(facts), kind: "drain", to }), "stopping");
}

function promoteByItself(facts: HoldingFacts, group: Group): readonly VolumeWrite[] | undefined {
  const withinMs = Math.min(...group.volumes.map((volume) => holdingOf(volume)?.promoteWithinMs ?? 0));
  const holder = facts.nodes.get(group.holder);
  if (withinMs === 0 || (holder !== undefined && isReady(holder))) return undefined;
  // After a restore of the cluster, a node that is not ready may only be late.
  if (group.volumes.some((volume) => fileRestoreOf(volume) !== undefined)) return undefined;
  const promotion = promotionOf(facts, group);
  if (promotion.kind !== "possible") return undefined;
  const { node: to, atMs, isOneMoment } = promotion.candidate;
  // The pods may have acknowledged writes until the evidence of their end, which is now.
  if (!isOneMoment || facts.nowMs - atMs > withinMs) return undefined;
  return enterPhase(
    facts,
    group.volumes,
    orderOf(group, { id: automaticId(facts), kind: "promotion", to }),
    "arriving",
  );
}

function sourceProblemOf({ holder: name, volumes }: Group, holder: Node | undefined): string | undefined {
  if (holder === undefined || !isReady(holder) || volumes.some((volume) => missingPartOf(volume, holder)))
    return `${name} is not ready, or lacks its files; \`triarch volume promote\` starts it from its standby`;
  if (!keepsStandbys(holder)) return `the kubelet of ${name} is hollow, or of an earlier release`;
  if (volumes.length > groupVolumesMax) return `more than ${groupVolumesMax} volumes share its pods`;
  return volumes.some((volume) => fileRestoreOf(volume)) ? "a restore of its files is pending" : undefined;
}

function orderOf({ volumes }: Group, order: Omit<HandoverOrder, "volumes">): HandoverOrder {
  return { ...order, volumes: volumes.map(nameOf) };
}

function automaticId({ newId }: HoldingFacts): string {
  return automaticPrefix + newId();
}

function isAutomatic(id: string): boolean {
  return id.startsWith(automaticPrefix);
}
