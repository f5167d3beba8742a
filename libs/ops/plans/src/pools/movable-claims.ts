// What a pool would lose with each machine, and whether a drain would take all of it to other nodes.
import {
  holdingOf,
  isReady,
  localPathNode,
  placedOn,
  type PersistentVolume,
  type PersistentVolumeClaim,
} from "@triarch/apimachinery";
import { claimKeyOf, standbyOf } from "@triarch/reconcile";
import { onlyCopiesOn } from "../volumes/only-copies.ts";
import type { NodesByName } from "../volumes/standby-state.ts";
import { localClaims } from "./local-claims.ts";

export interface MachineClaims {
  /** By machine: the bound claims whose only current copy it has, and its `onlyCopiesOn`. */
  readonly claims: ReadonlyMap<string, readonly string[]>;
  /** Those of these machines that a drain can empty. */
  readonly movable: ReadonlySet<string>;
}

export function machineClaims(
  names: ReadonlySet<string>,
  nodes: NodesByName,
  volumes: readonly PersistentVolume[],
  allClaims: readonly PersistentVolumeClaim[],
): MachineClaims {
  const held = localClaims(names, volumes, allClaims);
  const bound = volumes.filter(({ status }) => status?.phase === "Bound");
  const byClaim = new Map(bound.map((volume) => [claimKeyOf(volume), volume]));
  const [claims, movable] = [new Map<string, readonly string[]>(), new Set<string>()];
  for (const name of names) {
    const [own, copies] = [held.get(name) ?? [], onlyCopiesOn(name, nodes, volumes)];
    if (own.length + copies.length === 0) continue;
    claims.set(name, [...own, ...copies]);
    if (copies.length === 0 && own.every((claim) => canMove(byClaim.get(claim) ?? {}, nodes))) movable.add(name);
  }
  return { claims, movable };
}

/** For the simulation of a drain: each volume of a movable machine is on its standby's node. */
export function withVolumesMoved(
  volumes: readonly PersistentVolume[],
  nodes: NodesByName,
  movable: ReadonlySet<string>,
): readonly PersistentVolume[] {
  return volumes.map((volume) => {
    const target = nodes.get(holdingOf(volume)?.standby ?? "");
    return target !== undefined && movable.has(localPathNode(volume) ?? "") ? placedOn(target, volume) : volume;
  });
}

function canMove(volume: PersistentVolume, nodes: NodesByName): boolean {
  const [standby, node] = [standbyOf(volume, nodes), nodes.get(localPathNode(volume) ?? "")];
  if (standby === undefined || node === undefined || !isReady(node)) return false;
  // Some obstacles show only while the node is cordoned. A drain that turned back for one would begin again at once.
  if (node.spec?.unschedulable === true) return standby.obstacle?.code !== "plain";
  return standby.isNodeReady && standby.atMs !== undefined && standby.obstacle === undefined;
}
