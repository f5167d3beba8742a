// What differs between a local cluster, whose hosts share one machine and its files, and an installed one.
import type { ClusterConnection } from "@triarch/cluster-api";
import type { BackupPolicy } from "@triarch/backups";
import type { HostReport, ServerEndpoint, SharedSettings } from "@triarch/plans";
import type { RevocationReach } from "./revocation-reach.ts";
import { installedDeployment } from "./installed.ts";
import { localDeployment } from "./local.ts";

export interface Deployment {
  /** The servers that have a supervisor port. */
  readonly supervisors: readonly ServerEndpoint[];
  /**
   * Whether its backups are meant to outlive its machines. It then has a recovery key, compresses and archives by
   * default, and `status` and `doctor` say what the loss of all servers would cost.
   */
  readonly preparesForLoss: boolean;
  /** The backup policy until one is set. */
  readonly defaultPolicy: () => BackupPolicy | undefined;
  /** What the hosts report directly, which needs no quorum. */
  readonly readReports: () => Promise<readonly HostReport[]>;
  /** @throws OperationError "usage" for a setting that has no meaning here */
  readonly requireSupported: (settings: SharedSettings) => void;
  readonly fetchSharedFile: (digest: string) => Promise<Uint8Array | undefined>;
  /** @throws OperationError if no server has taken it */
  readonly uploadSharedFile: (content: Uint8Array) => Promise<void>;
  readonly awaitRevocation: (serials: readonly string[]) => Promise<RevocationReach>;
}

export function deploymentOf(cluster: ClusterConnection): Deployment {
  const { directory } = cluster;
  return directory?.kind === "local" ? localDeployment(cluster, directory.paths) : installedDeployment(cluster);
}
