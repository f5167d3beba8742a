// The cluster of `triarch up`: one supervisor runs every host.
import type { ClusterConnection } from "@triarch/cluster-api";
import { digestOf, localVirtualIpError, SharedFiles, type ClusterPaths } from "@triarch/host-files";
import { readMachineReports } from "../cluster/reports.ts";
import type { Deployment } from "./deployment.ts";

export function localDeployment(cluster: ClusterConnection, paths: ClusterPaths): Deployment {
  const { platform } = cluster;
  const files = new SharedFiles(paths.pki, { platform });
  return {
    supervisors: [],
    preparesForLoss: false,
    defaultPolicy: () => undefined,
    readReports: () => readMachineReports(platform, paths),
    requireSupported(settings) {
      if (settings["virtual-ip"] !== undefined) throw localVirtualIpError();
    },
    async fetchSharedFile(digest) {
      const inUse = await cluster.readEncryptionFile().catch(() => undefined);
      return inUse !== undefined && digestOf(inUse) === digest ? inUse : files.read(digest);
    },
    uploadSharedFile: async (content) => void (await files.write(content)),
    // All hosts read the file that has just been written.
    awaitRevocation: () => Promise.resolve({ unreached: [], mayAccept: [], knowsAllHosts: true }),
  };
}
