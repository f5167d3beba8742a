// Takes a handover through its phases; see volume-holding.ts in @triarch/apimachinery.
//
// Its volumes are written one at a time, so each step may be interrupted. The next plan then brings the rest along:
// I1. If one volume has ended it, all end it in the same way.
// I2. Otherwise all reach the furthest phase that one has, before any goes on.
import {
  copyReportOf,
  fileRestoreOf,
  handoverRequestOf,
  holdingOf,
  isReady,
  localPathNode,
  placedOn,
  placementOf,
  timeText,
  volumeReportOf,
  volumeStandby,
  withHolding,
  withPlacement,
  withVolumeAnnotations,
  type Handover,
  type HandoverOutcome,
  type Holding,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { nameOf } from "../workload.ts";
import type { HoldingFacts, VolumeWrite } from "./holding-facts.ts";
import { wholeCopyOn } from "./promotion.ts";

export type HandoverOrder = Pick<Handover, "id" | "kind" | "to" | "volumes">;
type Phase = Handover["phase"];

const phases: readonly Phase[] = ["copying", "stopping", "arriving"];
const keepersMax = 8;
const generationLeadMax = 1_000;

/** @param members those of the handover's volumes that exist. One of them has it. */
export function advanceHandover(
  facts: HoldingFacts,
  order: Handover,
  members: readonly PersistentVolume[],
): readonly VolumeWrite[] {
  const { id, to } = order;
  const phaseOf = (volume: PersistentVolume): Phase | undefined => handoverIn(volume, id)?.phase;
  const active = members.filter((volume) => phaseOf(volume) !== undefined);
  const ended = members.map((volume) => holdingOf(volume)?.outcome).find((outcome) => outcome?.id === id);
  const fail = (message: string) => active.map((volume) => endHandover(facts, volume, order, "failed", message));
  const finish = () => active.map((volume) => endHandover(facts, volume, order, "done", doneText(volume)));
  if (ended !== undefined) return ended.state === "done" ? finish() : fail(ended.message); // I1
  const isOwn = (volume: PersistentVolume): boolean =>
    phaseOf(volume) !== undefined ||
    (holdingOf(volume)?.handover === undefined && localPathNode(volume) === order.from.node);
  if (members.length < order.volumes.length || !members.every(isOwn)) return fail("one of its volumes has changed");
  const furthest = phases.findLast((phase) => members.some((volume) => phaseOf(volume) === phase)) ?? order.phase;
  const behind = members.filter((volume) => phaseOf(volume) !== furthest);
  const [target, source] = [facts.nodes.get(to), facts.nodes.get(order.from.node)];
  const enter = (volumes: readonly PersistentVolume[], phase: Phase) =>
    enterPhase(facts, volumes, order, phase) ?? fail(`${to} no longer has its copy`);
  if (behind.length > 0) return enter(behind, furthest); // I2
  if (furthest === "arriving") {
    const reports = members.map((volume) => volumeReportOf(target, volume));
    if (reports.every((report) => report?.arrivedFor === id)) return finish();
    const failed = reports.find((report) => report?.failedFor === id);
    if (failed !== undefined) return fail(`${to} could not take it: ${failed.failure}`);
    // On one node, there is nowhere to go back to.
    return isUp(target) || target === source ? [] : fail(`${to} is not ready`);
  }
  const copies = members.map((volume) => copyReportOf(target, volume));
  if (members.some((volume) => fileRestoreOf(volume) !== undefined)) return fail("a restore of its files is pending");
  if (order.kind === "move" && !members.some((volume) => handoverRequestOf(volume)?.id === id))
    return fail("it was cancelled");
  if (!isUp(target)) return fail(`${to} is not ready`);
  const isStopped = members.every((volume) => volumeReportOf(source, volume)?.stoppedFor === id);
  if (furthest === "stopping" && isStopped && copies.every((copy) => copy?.finalFor === id))
    return enter(members, "arriving");
  if (!isUp(source)) return fail(`${order.from.node} is not ready`);
  if (order.kind === "drain" && source?.spec?.unschedulable !== true) return fail(`${order.from.node} was uncordoned`);
  const failed = copies.find((copy) => copy?.failedFor === id);
  if (failed !== undefined) return fail(`${to} could not copy it: ${failed.problem}`);
  return furthest === "copying" && copies.every((copy) => copy?.caughtUpFor === id) ? enter(members, "stopping") : [];
}

/** @returns undefined if the volumes are to arrive, and the target lacks a whole copy of one */
export function enterPhase(
  facts: HoldingFacts,
  volumes: readonly PersistentVolume[],
  { id, kind, to, volumes: names }: HandoverOrder,
  phase: Phase,
): readonly VolumeWrite[] | undefined {
  const target = facts.nodes.get(to);
  const writes = volumes.flatMap((volume): VolumeWrite[] => {
    const holding = holdingOf(volume) ?? { generation: 0 };
    const handover = { id, kind, phase, from: placementOf(volume), to, volumes: names };
    const next = { ...holding, handover, discards: undefined, keepers: withKeepers(holding, to) };
    if (phase !== "arriving") return [{ volume: withHolding(volume, next) }];
    const whole = wholeCopyOn(target, volume);
    if (target === undefined || whole === undefined) return [];
    const copy = { id: whole.copy, ofMs: whole.atMs };
    const generation = latestGeneration(holding, whole.generation) + 1;
    const arriving = { ...next, handover: { ...handover, copy }, generation, firstCopy: copy.id };
    return [{ volume: withHolding(placedOn(target, volume), arriving) }];
  });
  return writes.length === volumes.length ? writes : undefined;
}

/** Also for a request that begins no handover. One that fails while it is arriving goes back. */
export function endHandover(
  { nowMs }: HoldingFacts,
  volume: PersistentVolume,
  { id, kind }: Pick<Handover, "id" | "kind">,
  state: HandoverOutcome["state"],
  message: string,
): VolumeWrite {
  const holding = holdingOf(volume) ?? { generation: 0 };
  const { from, to, phase } = handoverIn(volume, id) ?? {};
  const outcome = { id, kind, state, atMs: Math.floor(nowMs), message };
  let [next, changes]: [PersistentVolume, Partial<Holding>] = [volume, {}];
  if (handoverRequestOf(volume)?.id === id)
    next = withVolumeAnnotations(next, { [volumeStandby.requestAnnotation]: undefined });
  if (from !== undefined && phase === "arriving" && state === "failed")
    [next, changes] = [withPlacement(next, from), { generation: holding.generation + 1 }];
  if (from !== undefined && state === "done" && from.node !== to) {
    const standby = kind === "promotion" || holding.lagMs === undefined ? undefined : from.node;
    changes = { standby, chosenAtMs: outcome.atMs, keepers: withKeepers(holding, from.node) };
  }
  const event =
    state === "done"
      ? ({ type: "Normal", reason: kind === "promotion" ? "VolumePromoted" : "VolumeMoved", message } as const)
      : ({
          type: "Warning",
          reason: "VolumeNotMoved",
          message: `The volume has not moved, because ${message}`,
        } as const);
  return { volume: withHolding(next, { ...holding, ...changes, handover: undefined, outcome }), event };
}

/** A node's is later after a restore of the cluster. It is not trusted with the range of the numbers. */
export function latestGeneration({ generation }: Holding, ...reported: readonly (number | undefined)[]): number {
  const latest = Math.max(generation, ...reported.map((value) => Math.floor(value ?? 0)));
  return Math.min(latest, generation + generationLeadMax);
}

export function withKeepers({ keepers = [] }: Pick<Holding, "keepers">, node: string | undefined): readonly string[] {
  return node === undefined || keepers.includes(node) ? keepers : [...keepers, node].slice(-keepersMax);
}

function handoverIn(volume: PersistentVolume, id: string): Handover | undefined {
  const handover = holdingOf(volume)?.handover;
  return handover?.id === id ? handover : undefined;
}

function doneText(volume: PersistentVolume): string {
  const { kind, from, to, copy } = holdingOf(volume)?.handover ?? {};
  if (kind === "promotion")
    return `The standby on ${to} has replaced ${nameOf(volume)} of ${from?.node}. Its files are of ${timeText(copy?.ofMs ?? 0)}`;
  return `${nameOf(volume)} has moved ${from?.node === to ? "into the pool" : `from ${from?.node} to ${to}`}, with every write`;
}

function isUp(node: Node | undefined): boolean {
  return node !== undefined && isReady(node);
}
