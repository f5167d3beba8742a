// A problem that `triarch status` reports.

export type ProblemSubject =
  | "quorum"
  /** Their destination, for objects and volumes alike. */
  | "backups"
  | `machine/${string}`
  | `addon/${string}`
  | `${"claim" | "workload" | "secret"}/${string}/${string}`;

export interface StatusProblem {
  readonly code:
    | "notRunning"
    | "processExited"
    | "certificatesOverdue"
    | "split"
    | "member"
    | "etcdUnreachable"
    | "readFailed"
    | "virtualIp"
    | "keysDiffer"
    | "hostBlocked"
    | "hostDisagrees"
    | "hostFailing"
    | "hostUnregistered"
    | "versionSkew"
    | "nodeNotReady"
    | "podsWaiting"
    | "machineAwaited"
    | "nodeOutOfService"
    | "nodeUnfenceable"
    | "volumeMissing"
    | "volumeFillsDisk"
    | "machineKept"
    | "rolloutFailed"
    | "rolloutStuck"
    | "rotationHeld"
    | "upgradeFailed"
    | "maintenance"
    | "standbyDown"
    | "zoneMajority"
    | "manifestFailed"
    | "backupFailed"
    | "backupStale"
    | "backupGap"
    | "backupShared"
    | "drillFailed"
    | "volumePoolUnavailable"
    | "volumePoolFull"
    | "volumeRestoreFailing"
    | "volumeSaveFailed"
    | "volumeCaptureFailed"
    | "volumeCopyStale"
    | "volumePromotable"
    | "volumeStandbyMissing"
    | "volumeStandbyBehind"
    | "volumeSetAside";
  /**
   * What has failed. The symptoms of one failure share it, so that they make one notification: a lost machine is the
   * subject of its member, its node and the workloads that wait for it. Absent if the code says it all.
   */
  readonly subject?: ProblemSubject;
  readonly message: string;
  /** Absent where the message, which then comes from a host or a member, includes it. */
  readonly remedy?: string;
}

export function problemLine({ message, remedy }: StatusProblem): string {
  return remedy === undefined ? message : `${message}; ${remedy}`;
}
