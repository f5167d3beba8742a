// Which of a volume's points its node keeps. Pure.
import type { Shortage } from "../pool/space-plan.ts";

const hourMs = 3_600_000;
const keptMs = 24 * hourMs;
/** Beside the last of each hour, for short intervals and for points on request. */
const recentCount = 12;

/** @param timesMs newest first. @returns those to remove, oldest first */
export function expiredPoints(timesMs: readonly number[], nowMs: number, shortage: Shortage): readonly number[] {
  const hourOf = (atMs: number | undefined): number => Math.floor((atMs ?? Infinity) / hourMs);
  const isKept = (atMs: number, index: number): boolean => {
    if (shortage !== "none") return shortage === "low" && index === 0;
    // A point holds until the next, so an old one may still be the volume as it was a day ago.
    const untilMs = timesMs[index - 1] ?? Infinity;
    return nowMs - untilMs < keptMs && (index < recentCount || hourOf(atMs) !== hourOf(untilMs));
  };
  return timesMs.filter((atMs, index) => !isKept(atMs, index)).reverse();
}
