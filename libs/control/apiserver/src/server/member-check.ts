// The `etcd` check of /livez and /healthz. It fails while this server's own member does not respond. A lost quorum fails
// only /readyz, because restarting the server would not bring it back.
import type { Clock } from "@triarch/base";
import type { StoreClient } from "@triarch/etcd-server";
import type { HealthCheck } from "@triarch/telemetry";

const silenceMaxMs = 10_000;
/** Anonymous clients can request the check. */
const requestIntervalMinMs = 1_000;

/** A check starts a request in the background, and never waits for it. */
export function memberCheck(store: Pick<StoreClient, "status">, clock: Pick<Clock, "monotonicMs">): HealthCheck {
  let requestedAtMs = -Infinity;
  let isPending = false;
  return {
    name: "etcd",
    check: () => {
      const ageMs = clock.monotonicMs() - requestedAtMs;
      if (isPending) return ageMs > silenceMaxMs ? "this server's member does not respond" : undefined;
      if (ageMs < requestIntervalMinMs) return undefined;
      [requestedAtMs, isPending] = [clock.monotonicMs(), true];
      const responded = (): void => void (isPending = false);
      store.status().then(responded, responded);
      return undefined;
    },
  };
}
