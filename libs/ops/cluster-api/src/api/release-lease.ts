import type { Lease } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import type { Topology } from "@triarch/host-files";
import type { WithPlatform } from "@triarch/platform";
import type { LeaseCandidate } from "@triarch/supervisor";
import { ifExists } from "./objects.ts";
import { serverClient } from "./server-client.ts";

const attemptsMax = 8;

/**
 * Clears the Lease if an exited process holds it. The identity is unique to that run of the process and the update is
 * conditional on the resourceVersion, so a live holder's Lease is never cleared.
 *
 * @returns false if the process was not the holder
 */
export async function releaseLease(
  topology: Topology,
  { name, identity }: LeaseCandidate,
  signal: AbortSignal,
  { platform }: WithPlatform,
): Promise<boolean> {
  for (let attempt = 0; ; attempt += 1) {
    try {
      const kube = serverClient(platform, topology, { server: attempt, timeoutMs: 500 * (attempt + 1) });
      const lease = await ifExists(kube.get<Lease>(resourceRefs.leases, { namespace: "kube-system", name }));
      if (lease?.spec?.holderIdentity?.startsWith(`${identity}_`) !== true) return false;
      await kube.update(resourceRefs.leases, {
        ...lease,
        spec: { ...lease.spec, holderIdentity: "", leaseDurationSeconds: 1 },
      });
      return true;
    } catch (error) {
      if (attempt + 1 >= attemptsMax) throw error;
      await platform.timers.sleep(50 * attempt, { signal });
    }
  }
}
