// What the loss of all servers would cost, although nothing is failing. Pure.
import { type BackupRecords, cipherOf, type SnapshotSchedule } from "@triarch/backups";
import type { Deployment } from "../deployment/deployment.ts";
import { replacedKeyRisks } from "./recipients.ts";

export interface BackupRisk {
  readonly code:
    | "noBackups"
    | "recoveryKeyNotExported"
    | "backupsOnlyOnServers"
    | "retentionHeld"
    | "bucketLocked"
    | "severalHistories"
    | "historyDiverged"
    | "replacedKeyOpensBackups";
  readonly message: string;
  readonly remedy: string;
}

type Records = Pick<BackupRecords, "leader" | "isRetentionHeld" | "destinations">;

/** @param schedule undefined if backups are off */
export function backupRisks(
  schedule: SnapshotSchedule | undefined,
  records: Records,
  { preparesForLoss }: Pick<Deployment, "preparesForLoss">,
): BackupRisk[] {
  return [
    ...(preparesForLoss ? lossRisks(schedule, records) : []),
    ...(schedule ? growthRisks(schedule, records) : []),
  ];
}

function lossRisks(schedule: SnapshotSchedule | undefined, { leader }: Records): BackupRisk[] {
  if (schedule === undefined) {
    const message = "no backups are scheduled: if all servers are lost, so is every object and Secret";
    return [{ code: "noBackups", message, remedy: "run `triarch snapshot schedule --every 6h`" }];
  }
  const risks: BackupRisk[] = replacedKeyRisks(schedule, leader?.recoveryKey);
  if (leader?.recoveryKey?.isExported !== true) {
    const loss =
      cipherOf(schedule) === undefined
        ? "the backups restore no Secret, CA or revocation"
        : "only the schedule's own key opens the backups";
    risks.push({
      code: "recoveryKeyNotExported",
      message: `the recovery key has not been exported: if all servers are lost, ${loss}`,
      remedy: "run `triarch recovery-key export FILE`, and keep that file off the servers",
    });
  }
  if (schedule.s3 === undefined && leader?.isDirectoryRemote !== true) {
    risks.push({
      code: "backupsOnlyOnServers",
      message: `the backups are only on the servers, in ${schedule.directory}: if all servers are lost, so is every object that was not copied from there`,
      remedy: "run `triarch snapshot schedule --continuous --s3-url URL`, or give it a --directory on a network share",
    });
  }
  return risks;
}

function growthRisks({ keepCount }: SnapshotSchedule, { isRetentionHeld, destinations }: Records): BackupRisk[] {
  const risks: BackupRisk[] = [];
  if (isRetentionHeld === true) {
    risks.push({
      code: "retentionHeld",
      message: "no backups are pruned, because the last restore did not know the current policy",
      remedy: `review it with \`triarch snapshot schedule\`, then set it, for example with --keep ${keepCount}`,
    });
  }
  const locked = destinations.find(({ deniesDeletion }) => deniesDeletion === true);
  if (locked !== undefined) {
    risks.push({
      code: "bucketLocked",
      message: `${locked.location} denies the deletion of expired backups, so they stay`,
      remedy: "if it is locked on purpose, let a lifecycle rule remove them; otherwise allow DeleteObject",
    });
  }
  return risks;
}
