// When a standby is updated, how fast, and what becomes of the directories that a node does not hold. Pure.
import { copyingNodesOf, holdingOf, localPathNode, reclaimingNode, type PersistentVolume } from "@triarch/apimachinery";
import type { CopyRecord, Shelved } from "@triarch/volumes";
import type { OfferedVolume } from "./frames.ts";

/** `giveUp`: it becomes a standby if it has not changed since the handover, and is set aside otherwise. */
export type Fate = "keep" | "giveUp" | "setAside" | "retire" | "remove";

/** @param volume undefined if the store has none of that name */
export function fateOf(
  { kind, record }: Pick<Shelved, "kind" | "record">,
  volume: PersistentVolume | undefined,
  nodeName: string,
): Fate {
  // A restore may have taken the store back to before it existed, so only a copy that was a spare goes.
  if (volume === undefined) return kind === "standby" ? "retire" : "keep";
  const [holding, isOwn] = [holdingOf(volume), localPathNode(volume) === nodeName];
  if (kind === "live" && (isOwn || holding === undefined)) return "keep";
  if (reclaimingNode(volume) !== undefined) return "retire";
  if (kind === "aside" || holding === undefined || holding.handover?.phase === "arriving") return "keep";
  if (kind === "live") return holding.generation > (record?.generation ?? 0) ? "giveUp" : "keep";
  if (holding.discards?.includes(nodeName) !== true || copyingNodesOf(volume).includes(nodeName)) return "keep";
  const isSpare = record?.lineage === holding.lineage && (record?.generation ?? 0) <= holding.generation;
  return isSpare || record?.copy?.isPoint !== true ? "remove" : "setAside";
}

/** Whether a whole copy must not be replaced by the offered files, because those may be empty or older. */
export function outranks(record: CopyRecord | undefined, { lineage, generation, changes }: OfferedVolume): boolean {
  if (record?.copy?.isPoint !== true || changes === undefined || changes.isPartial) return false;
  return record.lineage !== lineage || record.generation >= generation;
}

/** After an update that took this long. The next must have ended before this one is `lagMs` old, also if it is slower. */
export function restMsAfter(tookMs: number, lagMs: number): number {
  return Math.max(1_000, lagMs - Math.max(2 * tookMs, lagMs / 4) - tookMs);
}

export interface Pace {
  readonly bytesPerMs: number;
  /** Of the quickest probe so far. */
  readonly baseMs: number;
}

export const unlimitedPace: Pace = { bytesPerMs: Infinity, baseMs: Infinity };
/** A tenth of the store's election timeout. */
const addedDelayMsMax = 100;
const bytesPerMsMin = 1_000;

/** A transfer gives way when it fills a queue, which delays a probe on the same path. */
export function paceAfter(pace: Pace, probe: { readonly tookMs: number; readonly seenBytesPerMs: number }): Pace {
  const baseMs = Math.min(pace.baseMs, probe.tookMs);
  if (probe.tookMs - baseMs <= addedDelayMsMax) return { baseMs, bytesPerMs: pace.bytesPerMs * 1.25 };
  return { baseMs, bytesPerMs: Math.max(bytesPerMsMin, Math.min(pace.bytesPerMs, probe.seenBytesPerMs) * 0.6) };
}
