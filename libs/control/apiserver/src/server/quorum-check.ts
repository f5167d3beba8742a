// The `etcd` check of /readyz. It fails while this server cannot complete a linearizable read, which covers a partition,
// a lost quorum and a store that lags. Clients move their requests and watches off a server that fails it.
import { lossAllowanceMs, type Timers } from "@triarch/base";
import type { StoreClient } from "@triarch/etcd-server";
import type { Platform } from "@triarch/platform";
import type { HealthCheck } from "@triarch/telemetry";

/** Time is counted in ticks, so that a pause of this thread is not mistaken for a lost quorum. */
const tickMs = 200;
const readTicksMax = 2;
/** Without a heartbeat for this long, a read that has not succeeded within one tick fails the check. */
const contactAgeMaxMs = 600;
/** At a distance, a read may wait for an earlier one or for the log, so it bears this many lost packets. */
const readLosses = 2;
/** Heartbeats do not show that a follower's log is behind, so a read confirms them at this interval. */
const confirmationTicks = 10;
/** Reads stop when /readyz has not been requested for this long. */
const idleTicks = 300;

export interface QuorumCheckOptions {
  /** The time since Raft's heartbeats last showed a working quorum. While that is recent, no read is needed. */
  readonly contactAgeMs?: (() => number) | undefined;
  /** To the farthest voter. */
  readonly distanceMs?: (() => number) | undefined;
  readonly timers?: Timers;
}

/** Reads in the background, so that /readyz itself never waits for the store. */
export function quorumCheck(
  platform: Platform,
  store: Pick<StoreClient, "readBarrier">,
  { contactAgeMs = () => Infinity, distanceMs = () => 0, timers = platform.timers }: QuorumCheckOptions = {},
): HealthCheck & { close(): void } {
  const periodMs = tickMs * platform.tickScale;
  /** The age of the first read since the last successful one; undefined if there is none. */
  let pendingTicks: number | undefined;
  let ticksSinceRead = confirmationTicks;
  let ticksSinceCheck = idleTicks;
  let reading = false;
  const needsRead = (): boolean =>
    ticksSinceCheck <= idleTicks && (ticksSinceRead >= confirmationTicks || contactAgeMs() >= periodMs);
  const timer = timers.every(periodMs, () => {
    ticksSinceCheck += 1;
    ticksSinceRead += 1;
    if (pendingTicks !== undefined) pendingTicks += 1;
    else if (!needsRead()) return;
    if (reading) return;
    reading = true;
    pendingTicks ??= 0;
    ticksSinceRead = 0;
    void store
      .readBarrier()
      .then(
        () => (pendingTicks = undefined),
        () => undefined,
      )
      .finally(() => (reading = false));
  });
  const isOverdue = (): boolean => {
    if (pendingTicks === undefined || pendingTicks === 0) return false;
    const allowanceMs = lossAllowanceMs(distanceMs());
    if (pendingTicks >= readTicksMax + Math.ceil((readLosses * allowanceMs) / periodMs)) return true;
    const ageMs = contactAgeMs();
    return Number.isFinite(ageMs) && ageMs >= contactAgeMaxMs * platform.tickScale + allowanceMs;
  };
  return {
    name: "etcd",
    check: () => {
      ticksSinceCheck = 0;
      return isOverdue() ? "this member cannot read through a quorum" : undefined;
    },
    close: () => timer.cancel(),
  };
}
