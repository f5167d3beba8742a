// What the store records about backups, and what `triarch status` shows of it.
import type { ClusterConnection } from "@triarch/cluster-api";
import {
  type BackupPolicy,
  type BackupRecords,
  cipherOf,
  clockSkewMsMax,
  continuousTargets,
  type DestinationRecord,
  type DrillRecord,
  type GapRecord,
  type LastSnapshot,
  type LeaderRecord,
  type SnapshotSchedule,
  type VolumeBackups,
  volumeBackupsOf,
} from "@triarch/backups";
import { durationText } from "@triarch/reporting";
import { historyRisks, sharingProblems } from "./histories.ts";
import { recipientsOfBackups } from "./recipients.ts";
import { backupRisks, type BackupRisk } from "./risks.ts";
import type { ProblemSubject, StatusProblem } from "../cluster/problem.ts";
import { deploymentOf } from "../deployment/deployment.ts";

export interface ScheduleReport {
  /** Undefined if backups are off. */
  readonly schedule: SnapshotSchedule | undefined;
  readonly last: LastSnapshot | undefined;
  /** Where changes are archived between snapshots. */
  readonly continuous?: { readonly directory: boolean; readonly bucket: boolean } | undefined;
  readonly destinations?: readonly DestinationRecord[];
  readonly gap?: GapRecord | undefined;
  readonly drill?: DrillRecord | undefined;
  /** Absent in a local cluster. */
  readonly leader?: LeaderRecord | undefined;
  readonly risks?: readonly BackupRisk[];
  /** The id that `--history` takes for this cluster's own backups. */
  readonly history?: string | undefined;
  /** Every public key of age that opens new backups. So does `schedule.keyFile`. */
  readonly recipients?: readonly string[];
  /** Absent if backups are off. */
  readonly volumes?: VolumeBackups;
}

/** A backup is stale when two in a row are missing. This covers the time that one takes. */
const graceMs = 60_000;
/** For how long a gap that has ended is listed as a problem. */
const gapShownMs = 24 * 3_600_000;

/** The stored policy, or else the one that the servers' settings give. */
export function policyInEffect(records: BackupRecords, cluster: ClusterConnection): BackupPolicy | undefined {
  return records.policyRevision > 0 ? records.policy : deploymentOf(cluster).defaultPolicy();
}

export function scheduleReportOf(records: BackupRecords, cluster: ClusterConnection): ScheduleReport {
  const { last, gap, drill, leader } = records;
  const deployment = deploymentOf(cluster);
  const policy = policyInEffect(records, cluster);
  if (policy === undefined || policy.stopped === true)
    return { schedule: undefined, last, leader, risks: backupRisks(undefined, records, deployment) };
  const schedule = policy.usesDataDirectory === true ? { ...policy, directory: cluster.snapshotsDir } : policy;
  const destinations = records.destinations.filter(
    ({ member, location }) => location === policy.s3?.url || cluster.servers.some(({ name }) => name === member),
  );
  const ofHistories = historyRisks({ ...records, destinations }, cluster.platform.clock.nowMs());
  return {
    schedule,
    last,
    continuous: continuousTargets(policy, deployment.preparesForLoss),
    destinations,
    gap,
    drill,
    leader,
    risks: [...backupRisks(schedule, records, deployment), ...ofHistories],
    history: records.history?.id,
    recipients: recipientsOfBackups(schedule, leader?.recoveryKey),
    volumes: volumeBackupsOf(records, { isServer: deployment.preparesForLoss, ownDirectory: cluster.snapshotsDir }),
  };
}

/** One line for `triarch status`. @returns undefined if there have never been backups */
export function snapshotLine(report: ScheduleReport, nowMs: number): string | undefined {
  const { schedule, last } = report;
  if (schedule === undefined && last === undefined) return undefined;
  const every = schedule === undefined ? "not scheduled" : `every ${durationText(schedule.intervalMs)}`;
  if (last === undefined) return `${every}, none taken yet`;
  const good = last.goodAtMs === undefined ? "never" : ageText(nowMs - last.goodAtMs);
  if (last.error !== undefined) return `${every}, the last one FAILED: ${last.error}; last good one: ${good}`;
  const window = continuousWindow(report);
  const changes = window === undefined ? "" : `; restorable to ${window.text}`;
  return `${every}, last ${good} by ${last.member}: revision ${last.revision ?? 0}, verified${changes}`;
}

/**
 * The newest window of the bucket, or else of the leader's directory, unless archiving there is failing. The record of
 * another server may have outlived its disk.
 */
export function continuousWindow(report: ScheduleReport): { fromMs: number; text: string } | undefined {
  const { schedule, continuous, leader, history, destinations = [] } = report;
  if (schedule === undefined || continuous?.directory !== true) return undefined;
  for (const { member, location, restorableFromMs: fromMs, error, otherHistories } of destinations) {
    const isBucket = location === schedule.s3?.url;
    if (isBucket !== continuous.bucket || fromMs === undefined || error !== undefined) continue;
    if (!isBucket && leader !== undefined && member !== leader.member) continue;
    const source = isBucket || leader === undefined ? location : `${location} on ${member}`;
    const choice = otherHistories === undefined || history === undefined ? "" : ` and --history ${history}`;
    return {
      fromMs,
      text: `any second since ${new Date(fromMs).toISOString()} from ${source}${keyText(schedule, leader)}${choice}`,
    };
  }
  return undefined;
}

export function keyText(schedule: SnapshotSchedule, leader: LeaderRecord | undefined): string {
  if (cipherOf(schedule) !== undefined) return ", with the schedule's key";
  if (leader?.recoveryKey?.isExported === true) return ", with the recovery key";
  return ", with keys that only the servers have";
}

/** @param full the machines whose disk is full */
export function backupProblems(
  { backups, nowMs }: { readonly backups: ScheduleReport | undefined; readonly nowMs: number },
  full: readonly string[] = [],
): readonly StatusProblem[] {
  const subjectOn = (member = ""): ProblemSubject => (full.includes(member) ? `machine/${member}` : "backups");
  const { schedule, last, destinations = [], gap, drill } = backups ?? {};
  if (schedule === undefined || last === undefined) return [];
  const remedy = "take one now with `triarch snapshot save`, and see `triarch snapshot schedule`";
  const time = (ms: number): string => new Date(ms).toISOString();
  const ageMs = nowMs - (last.goodAtMs ?? last.atMs);
  const problems = sharingProblems(destinations);
  if (last.error !== undefined) {
    const message = `the last scheduled snapshot failed on ${last.member}: ${last.error}`;
    problems.push({ code: "backupFailed", subject: subjectOn(last.member), message, remedy });
  }
  if (last.goodAtMs !== undefined && ageMs > 2 * schedule.intervalMs + graceMs) {
    const message = `the last good snapshot is ${durationText(ageMs)} old, and one is due every ${durationText(schedule.intervalMs)}`;
    problems.push({ code: "backupStale", subject: "backups", message, remedy });
  }
  if (ageMs < -clockSkewMsMax) {
    const message = `the last snapshot is dated ${durationText(-ageMs)} in the future`;
    problems.push({ code: "backupStale", subject: "backups", message, remedy: `check the clocks; ${remedy}` });
  }
  for (const { member, location, error, failingSinceMs } of destinations) {
    if (error === undefined || error === last.error) continue;
    const since = failingSinceMs === undefined ? "" : ` since ${time(failingSinceMs)}`;
    const message = `backups from ${member} to ${location} are failing${since}: ${error}`;
    problems.push({
      code: "backupFailed",
      subject: subjectOn(member),
      message,
      remedy: "correct the cause; they continue by themselves",
    });
  }
  if (gap !== undefined && nowMs - gap.untilMs < gapShownMs) {
    const message = `${gap.location}${gap.member === undefined ? "" : ` on ${gap.member}`} has a gap: no point between ${time(gap.fromMs)} and ${time(gap.untilMs)} can be restored from it`;
    problems.push({
      code: "backupGap",
      subject: "backups",
      message,
      remedy: "`triarch snapshot list` shows the restorable windows",
    });
  }
  if (drill?.passed === false) {
    const message = `the restore drill of ${time(drill.atMs)} failed: ${drill.detail}`;
    problems.push({
      code: "drillFailed",
      subject: "backups",
      message,
      remedy: "repeat it with `triarch drill run point-in-time-restore`",
    });
  }
  return problems;
}

function ageText(ageMs: number): string {
  return ageMs < -clockSkewMsMax ? `dated ${durationText(-ageMs)} in the future` : `${durationText(ageMs)} ago`;
}
