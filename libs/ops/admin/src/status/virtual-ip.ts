// Which server holds the virtual IP, as the servers report it themselves.
import type { ClusterConnection } from "@triarch/data-dir";
import { probeVirtualIp } from "@triarch/host";
import { setting } from "@triarch/host-plan";
import { responseTimeoutMs } from "./members.ts";

export interface VirtualIpStatus {
  readonly address: string;
  /** One server; none without a quorum, and two for a moment after a takeover. */
  readonly holders: readonly string[];
}

/** @returns undefined if the cluster has no virtual IP */
export async function readVirtualIp(cluster: ClusterConnection): Promise<VirtualIpStatus | undefined> {
  const address = setting(cluster.settings, "virtual-ip");
  if (address === "") return undefined;
  const holders = await Promise.all(
    cluster.servers.map(async ({ name, apiUrl }) => {
      try {
        const { caPem } = await cluster.adminTls();
        return (await probeVirtualIp({ apiUrl, caPem }, { timeoutMs: responseTimeoutMs })) === address ? [name] : [];
      } catch {
        // A server that does not respond is reported as an unreachable member.
        return [];
      }
    }),
  );
  return { address, holders: holders.flat() };
}
