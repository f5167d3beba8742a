// What the hosts report directly, which needs no quorum.
import type { ClusterConnection } from "@triarch/access/internal";
import { callPeer, type PeersResponse } from "@triarch/host/internal";
import type { ClusterPaths } from "@triarch/host-files/internal";
import type { HostReport } from "@triarch/host-plan";
import type { Platform } from "@triarch/platform";
import { HttpFailure, SupervisorClient } from "@triarch/supervisor/internal";

export interface DirectReports {
  readonly reports: readonly HostReport[];
  /** The servers that run 0.2.0, and so have no report. */
  readonly outdated: readonly string[];
}

/** The reports of all installed servers that respond. */
export async function readServerReports({
  platform,
  directory,
  servers,
  adminTls,
}: ClusterConnection): Promise<DirectReports> {
  const results = await Promise.all(
    servers.map(async ({ name, apiUrl }): Promise<DirectReports> => {
      // A server whose certificates or address are at fault can still report through its socket.
      if (directory?.kind === "server" && name === directory.spec.name)
        return readMachineReports(platform, directory.paths, [name]);
      try {
        const { report } = await callPeer<PeersResponse>(apiUrl, await adminTls(), "peers", {}, { platform });
        return { reports: report === undefined ? [] : [report], outdated: [] };
      } catch (error) {
        return withoutReport(error, [name]);
      }
    }),
  );
  return { reports: results.flatMap(({ reports }) => reports), outdated: results.flatMap(({ outdated }) => outdated) };
}

/** @param servers the names of the servers on this machine */
export function readMachineReports(
  platform: Platform,
  paths: ClusterPaths,
  servers: readonly string[],
): Promise<DirectReports> {
  return new SupervisorClient(paths, { platform }).call<readonly HostReport[] | undefined>("hosts").then(
    (reports = []) => ({ reports, outdated: [] }),
    (error: unknown) => withoutReport(error, servers),
  );
}

function withoutReport(error: unknown, servers: readonly string[]): DirectReports {
  return { reports: [], outdated: error instanceof HttpFailure && error.statusCode === 404 ? servers : [] };
}
