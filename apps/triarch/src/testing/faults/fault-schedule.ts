// The schedule of faults, as a function of the seed.
//
// Writes are numbered per verb and resource, so the fault of "the third create of configmaps" does not depend on how
// that write interleaves with others. Failovers and expired watches have times, counted from the first write.
import { hash } from "node:crypto";
import type { FaultableWrite, WriteFault } from "@triarch/kube-apiserver";
import type { FaultSettings } from "../features.ts";

export type TimedFaultKind = "failover" | "expired-watch";

const conflictShare = 0.1;
const unknownOutcomeShare = 0.1;
const intervalsMs = { failover: { min: 3_000, max: 12_000 }, "expired-watch": { min: 1_000, max: 6_000 } };

/** @param ordinal counts from 1 among the writes with this verb and resource */
export function writeFault(
  { seed, kinds }: FaultSettings,
  { verb, resource, isConditional }: FaultableWrite,
  ordinal: number,
): WriteFault | undefined {
  const chance = draw(seed, `${verb} ${resource}`, ordinal);
  if (chance < unknownOutcomeShare) {
    if (!kinds.includes("unknown-outcome")) return undefined;
    return chance < unknownOutcomeShare / 2 ? "timeoutAfterWrite" : "timeoutBeforeWrite";
  }
  const conflicts = chance < unknownOutcomeShare + conflictShare && isConditional && kinds.includes("conflict");
  return conflicts ? "conflict" : undefined;
}

/** The time from the previous fault of the kind to this one. */
export function intervalMs(seed: number, kind: TimedFaultKind, ordinal: number): number {
  const { min, max } = intervalsMs[kind];
  return Math.round(min + draw(seed, kind, ordinal) * (max - min));
}

/** Uniform in [0, 1). */
function draw(seed: number, subject: string, ordinal: number): number {
  return hash("sha256", `${seed} ${subject} ${ordinal}`, "buffer").readUInt32BE() / 2 ** 32;
}
