// What the hosts report directly, which needs no quorum.
import type { ClusterConnection } from "@triarch/cluster-api";
import { callPeer, type PeersResponse } from "@triarch/host";
import type { ClusterPaths } from "@triarch/host-files";
import type { HostReport } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";

/** The reports of all installed servers that respond. */
export async function readServerReports({
  platform,
  directory,
  servers,
  adminTls,
}: ClusterConnection): Promise<readonly HostReport[]> {
  const results = await Promise.all(
    servers.map(async ({ name, apiUrl }) => {
      // A server whose certificates or address are at fault can still report through its socket.
      if (directory?.kind === "server" && name === directory.spec.name)
        return readMachineReports(platform, directory.paths);
      try {
        return (await callPeer<PeersResponse>(apiUrl, await adminTls(), "peers", {}, { platform })).report ?? [];
      } catch {
        return [];
      }
    }),
  );
  return results.flat();
}

export function readMachineReports(platform: Platform, paths: ClusterPaths): Promise<readonly HostReport[]> {
  return new SupervisorClient(paths, { platform }).call<readonly HostReport[] | undefined>("hosts").then(
    (reports = []) => reports,
    () => [],
  );
}
