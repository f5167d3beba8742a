// A problem that `triarch status` reports.

export type ProblemSubject =
  | "quorum"
  /** Their destination, for objects and volumes alike. */
  | "backups"
  /** A part of the status is unknown, so the absence of other problems proves nothing. */
  | "status"
  /** Its quota, or a split. */
  | "store"
  | "keys"
  | "settings"
  | "upgrade"
  | "zones"
  | "manifests"
  | "virtualIp"
  | "nodeFailover"
  /** Claims that are only counted, because there are too many to name. */
  | "volumes"
  | `machine/${string}`
  | `addon/${string}`
  | `${"claim" | "secret"}/${string}/${string}`;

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
    | "addonFailing"
    | "workloadDown"
    | "ingressCertificateExpiring"
    | "volumeNearlyFull"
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
   * subject of its member, its node and the workloads that wait for it. Every problem of `status` has one.
   */
  readonly subject?: ProblemSubject;
  readonly message: string;
  /** Absent where the message, which then comes from a host or a member, includes it. */
  readonly remedy?: string;
}

/** @param claim `NAMESPACE/NAME` */
export function claimSubject(claim: string): ProblemSubject {
  const [namespace, name] = claim.split("/");
  return `claim/${namespace}/${name}`;
}

export function problemLine({ message, remedy }: StatusProblem): string {
  return remedy === undefined ? message : `${message}; ${remedy}`;
}
