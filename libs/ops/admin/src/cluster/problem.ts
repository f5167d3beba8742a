// A problem that `triarch status` reports.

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
  readonly message: string;
  /** Absent where the message, which then comes from a host or a member, includes it. */
  readonly remedy?: string;
}

export function problemLine({ message, remedy }: StatusProblem): string {
  return remedy === undefined ? message : `${message}; ${remedy}`;
}
