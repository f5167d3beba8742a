// The state of a volume's standby, as `status`, drains and the metrics report it.
import {
  copyReportOf,
  holdingOf,
  isReady,
  type Node,
  type Obstacle,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { wholeCopyOn } from "./promotion.ts";

/** Also a part of `-o json`, so fields are only added. */
export interface Standby {
  /** How far it may be behind. */
  readonly lagMs: number;
  readonly promoteWithinMs?: number | undefined;
  /** Absent while none is chosen. */
  readonly node?: string | undefined;
  readonly isNodeReady: boolean;
  /** While it is not whole: since when it has been due. */
  readonly awaitedSinceMs?: number | undefined;
  /** The volume was equal to it at this time. Absent until it is a whole copy of the volume's present history. */
  readonly atMs?: number | undefined;
  /** Why the last update has failed, or takes too long. */
  readonly problem?: string | undefined;
  readonly doneBytes?: number | undefined;
  readonly totalBytes?: number | undefined;
  readonly obstacle?: Obstacle | undefined;
}

export const standbyFaults = ["missing", "behind"] as const;

/** For a first copy that shows no progress. A node makes only a few at a time. */
const firstCopyMsMax = 600_000;

/** @returns undefined if the volume is to have none */
export function standbyOf(volume: PersistentVolume, nodes: ReadonlyMap<string, Node>): Standby | undefined {
  const { lagMs, promoteWithinMs, standby, chosenAtMs = 0, obstacle, lineage } = holdingOf(volume) ?? {};
  if (lagMs === undefined) return undefined;
  const node = nodes.get(standby ?? "");
  const [whole, report] = [wholeCopyOn(node, volume), copyReportOf(node, volume)];
  const atMs = whole?.lineage === lineage ? whole?.atMs : undefined;
  return {
    lagMs,
    promoteWithinMs,
    node: standby,
    isNodeReady: node !== undefined && isReady(node),
    awaitedSinceMs: atMs === undefined ? Math.max(chosenAtMs, whole?.atMs ?? 0) : undefined,
    atMs,
    problem: report?.problem,
    doneBytes: report?.doneBytes,
    totalBytes: report?.totalBytes,
    obstacle,
  };
}

/** One update may be late. */
export function isBehind({ atMs, lagMs }: Standby, nowMs: number): boolean {
  return atMs !== undefined && nowMs - atMs > 2 * lagMs;
}

/** A cluster with one node can have no standby, and a plain directory is reported as such. */
export function standbyFaultOf(standby: Standby, nowMs: number): (typeof standbyFaults)[number] | undefined {
  const { node, atMs, awaitedSinceMs = nowMs, problem, doneBytes, obstacle } = standby;
  if (node === undefined)
    return obstacle && obstacle.code !== "onlyNode" && obstacle.code !== "plain" ? "missing" : undefined;
  if (atMs !== undefined) return problem !== undefined || isBehind(standby, nowMs) ? "behind" : undefined;
  const isStalled = doneBytes === undefined && nowMs - awaitedSinceMs > firstCopyMsMax;
  return problem !== undefined || isStalled ? "missing" : undefined;
}
