// `triarch snapshot schedule`
import { openCluster, type ClusterConnection } from "@triarch/cluster-api";
import {
  type BackupPolicy,
  type BackupRecords,
  type BackupSpec,
  cipherOf,
  policyOfSpec,
  type Protection,
  specOfPolicy,
  withVolumeAgreement,
} from "@triarch/backups";
import { messageOf, OperationError, usageError, type Progress } from "@triarch/reporting";
import type { Abortable, WithPlatform } from "@triarch/platform";
import { currentRecipients } from "../backup-state/replaced-recovery-key.ts";
import { policyInEffect, scheduleReportOf, type ScheduleReport } from "../backup-state/snapshots.ts";
import { deploymentOf } from "../deployment/deployment.ts";
import { changePolicy } from "./change-policy.ts";
import { readRecords } from "../backup-state/records.ts";
import { applyFlags, givenFlags, readScheduleFlags, type ScheduleOptions } from "./schedule-flags.ts";

/** Without a flag, changes nothing. @returns the policy in effect, and the state of the backups */
export async function scheduleSnapshots(
  options: ScheduleOptions,
  progress: Progress,
  { platform, signal }: WithPlatform & Abortable,
): Promise<ScheduleReport> {
  const protection = await asUsage(() => readScheduleFlags(platform, options));
  const cluster = await openCluster(options, { platform });
  let records = await readRecords(cluster);
  const wanted = await asUsage(async () => wantedPolicy(cluster, records, options, protection));
  if (wanted !== undefined) {
    const policy = { ...wanted, recipients: await currentRecipients(cluster, wanted.recipients, progress) };
    const namesDirectory = options.directory !== undefined;
    const proposal = { id: platform.random.uuid(), policy, basedOn: records.policyRevision, namesDirectory };
    records = await progress.step("Checking on every server", () => changePolicy(cluster, proposal, signal));
    for (const note of records.proposal?.notes ?? []) progress.note(note);
    if (policy.s3 !== undefined && policy.stopped !== true && cipherOf(policy) === undefined)
      progress.note(
        "the bucket gets every object unencrypted, unless it is encrypted at rest; pass --recipient or --key-file",
      );
  }
  return scheduleReportOf(records, cluster);
}

export async function readBackupState(cluster: ClusterConnection): Promise<ScheduleReport> {
  return scheduleReportOf(await readRecords(cluster), cluster);
}

/** @returns undefined if nothing is to change */
function wantedPolicy(
  cluster: ClusterConnection,
  records: BackupRecords,
  options: ScheduleOptions,
  protection: Protection | undefined,
): BackupPolicy | undefined {
  const [flag] = options.resume === true ? ["--resume"] : givenFlags(options);
  const current = policyInEffect(records, cluster);
  if (flag === undefined && (options.stop !== true || current === undefined)) return undefined;
  if (current === undefined && options.every === undefined && options.continuous !== true)
    throw usageError(`${flag} needs --every or --continuous, because no backups are scheduled`);
  const spec: BackupSpec =
    current === undefined ? { compress: deploymentOf(cluster).preparesForLoss } : specOfPolicy(current);
  const wanted = policyOfSpec(applyFlags(cluster.platform, spec, options, protection), cluster.snapshotsDir);
  return withVolumeAgreement(wanted, records.policy);
}

async function asUsage<T>(read: () => Promise<T>): Promise<T> {
  return read().catch((cause: unknown) => {
    if (cause instanceof OperationError) throw cause;
    throw new OperationError("usage", messageOf(cause), { remedy: "nothing was changed", cause });
  });
}
