// `status.backup` of the Cluster object.
import type { BackupSpec, VolumeBackups } from "@triarch/backups";

export interface BackupStatus {
  readonly phase: "Accepted" | "Checking" | "Rejected";
  readonly message: string;
  /** The store in which this was written, and the spec and the policy that it refers to. */
  readonly storeId: string;
  readonly observedSpec: BackupSpec;
  readonly observedGeneration?: number | undefined;
  readonly policyRevision: number;
  readonly proposalId?: string | undefined;
  /** The last request that was seen, or empty. Absent in a status that 0.3.0 stored. */
  readonly requestId?: string | undefined;
  /** From this time on, every point can be restored; without archived changes, that of the last snapshot. */
  readonly restorableFrom?: string | undefined;
  readonly lastSnapshot?: string | undefined;
  readonly lastGap?: { readonly from: string; readonly until: string } | undefined;
  readonly lastDrill?: { readonly time: string; readonly passed: boolean; readonly detail: string } | undefined;
  /** Where the files of local-path volumes are saved, or why they are not. Absent in a status that 0.6.0 stored. */
  readonly volumes?: VolumeBackups | undefined;
  /** The first volume waits for the leader to create and distribute the key of its repository. */
  readonly awaitsVolumeKey?: true | undefined;
  readonly error?: string | undefined;
}
