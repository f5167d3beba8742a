// The `etcd` check of /readyz. It fails while this master cannot complete a linearizable read, which covers a partition,
// a lost quorum and a store that lags. Clients move their requests and watches off a master that fails it.
import type { StoreClient } from "@triarch/etcd-server";
import type { HealthCheck } from "@triarch/telemetry";

/** Time is counted in ticks, so that a pause of this thread is not mistaken for a lost quorum. */
const tickMs = 200;
const overdueTicks = 3;
/** Reads stop when /readyz has not been requested for this long. */
const idleTicks = 300;

/** Reads in the background, so that /readyz itself never waits for the store. */
export function quorumCheck(store: Pick<StoreClient, "readBarrier">): HealthCheck & { close(): void } {
  let ticksSinceRead = 0;
  let ticksSinceCheck = idleTicks;
  let reading = false;
  const timer = setInterval(() => {
    ticksSinceCheck += 1;
    if (ticksSinceCheck > idleTicks && ticksSinceRead === 0) return;
    ticksSinceRead += 1;
    if (reading) return;
    reading = true;
    void store
      .readBarrier()
      .then(
        () => (ticksSinceRead = 0),
        () => undefined,
      )
      .finally(() => (reading = false));
  }, tickMs).unref();
  return {
    name: "etcd",
    check: () => {
      ticksSinceCheck = 0;
      return ticksSinceRead < overdueTicks ? undefined : "this member cannot read through a quorum";
    },
    close: () => clearInterval(timer),
  };
}
