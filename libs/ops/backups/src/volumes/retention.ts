// Which copies of a volume are deleted. Pure.
//
// Invariants, which test/volumes/retention.test.ts checks:
//  I1. The newest copy stays for as long as the repository does.
//  I2. Each moment of the period that the snapshots cover has the copy that was then the newest.
//  I3. Only the servers' times of receipt count. A node that forges times, or commits often, displaces no copy of I2, and
//      no hourly, daily or weekly one of an earlier hour, day or week before that is due.
import type { Retention } from "../policy/schedule.ts";
import type { Copy } from "./names.ts";

export interface VolumeRetention extends Retention {
  readonly intervalMs: number;
  /** A time that the previous pass confirms, so that one run with a wrong clock deletes little. */
  readonly nowMs: number;
}

const hourMs = 3_600_000;
export const dayMs = 24 * hourMs;
/** Weeks begin on Monday, and 1970 began on a Thursday. */
const weekOffsetMs = 3 * dayMs;
/** For each repository. The shortest interval gives 288, and the rest is for commands. Further ones get 429. */
export const commitsPerDayMax = 400;
export const uncommittedMsMax = dayMs;
/** An older snapshot cannot be committed, so that no commit races with its deletion. */
export const commitDelayMsMax = uncommittedMsMax / 2;

/** @param copies newest first */
export function expiredCopies(copies: readonly Copy[], retention: VolumeRetention): Copy[] {
  const fromMs = retention.nowMs - coveredMs(retention);
  const lastOfPeriods = (count = 0, periodMs: number, offsetMs = 0): Copy[] => {
    const byPeriod = Map.groupBy(copies, ({ receivedAtMs }) => Math.floor((receivedAtMs + offsetMs) / periodMs));
    return [...byPeriod.values()].slice(0, count).flatMap((ofPeriod) => ofPeriod.slice(0, 1));
  };
  const kept = new Set([
    ...copies.filter(({ receivedAtMs }) => receivedAtMs >= fromMs),
    copies.find(({ receivedAtMs }) => receivedAtMs < fromMs), // I1, I2
    ...lastOfPeriods(retention.keepHourly, hourMs),
    ...lastOfPeriods(retention.keepDaily, dayMs),
    ...lastOfPeriods(retention.keepWeekly, 7 * dayMs, weekOffsetMs),
  ]);
  return copies.filter((copy) => !kept.has(copy));
}

/** Whether no snapshot of the store that the policy keeps can still have the volume. */
export function isAbandoned(unclaimedSinceMs: number, retention: VolumeRetention): boolean {
  const { keepHourly = 0, keepDaily = 0, keepWeekly = 0, intervalMs, nowMs } = retention;
  // With snapshots further apart than an hour, a day or a week, that many of them reach further back.
  const reach = (count: number, periodMs: number): number => count * Math.max(periodMs, intervalMs);
  const periodsMs = [reach(keepHourly, hourMs), reach(keepDaily, dayMs), reach(keepWeekly, 7 * dayMs)];
  return nowMs - unclaimedSinceMs > Math.max(coveredMs(retention), ...periodsMs) + intervalMs;
}

export function mayCommit(copies: readonly Copy[], nowMs: number): boolean {
  return copies.filter(({ receivedAtMs }) => Math.abs(nowMs - receivedAtMs) < dayMs).length < commitsPerDayMax;
}

function coveredMs({ keepCount, intervalMs, keepAgeMs = Infinity }: VolumeRetention): number {
  return Math.min(keepCount * intervalMs, keepAgeMs);
}
