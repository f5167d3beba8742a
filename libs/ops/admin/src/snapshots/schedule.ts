// Changes the backup policy. The change is a proposal in the store, which takes effect once every server has checked it.
import { openCluster, readBackupRecords, type ClusterConnection } from "@triarch/access";
import {
  backupKeys,
  encodeRecord,
  policyOfSpec,
  reviewMsMax,
  specOfPolicy,
  type BackupPolicy,
  type BackupRecords,
  type BackupSpec,
  type Proposal,
} from "@triarch/archive";
import { cipherOf, type Protection } from "@triarch/backup";
import { utf8 } from "@triarch/base";
import { objectRefs, withMirroredBackup } from "@triarch/objects";
import { messageOf, OperationError, usageError, type Progress } from "@triarch/operation";
import { systemPlatform, type OnPlatform } from "@triarch/platform";
import { newestMember, withMember } from "@triarch/recovery";
import { isRollingOut, readClusterObject } from "../cluster/objects.ts";
import { policyInEffect, scheduleReportOf, type ScheduleReport } from "../status/snapshots.ts";
import { applyFlags, givenFlags, readScheduleFlags, type ScheduleOptions } from "./schedule-flags.ts";

const pollMs = 200;
/** A new leader begins the review again. */
const patienceMs = 2 * reviewMsMax;

/** Without a flag, changes nothing. @returns the policy in effect, and the state of the backups */
export async function scheduleSnapshots(
  options: ScheduleOptions,
  progress: Progress,
  signal?: AbortSignal,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<ScheduleReport> {
  const protection = await asUsage(() => readScheduleFlags(platform, options));
  const cluster = await openCluster(options, { platform });
  let records = await readRecords(cluster);
  const policy = await asUsage(async () => wantedPolicy(cluster, records, options, protection));
  if (policy !== undefined) {
    const namesDirectory = options.directory !== undefined;
    const proposal = { id: platform.random.uuid(), policy, basedOn: records.policyRevision, namesDirectory };
    records = await progress.step("Checking on every server", () => propose(cluster, proposal, signal));
    // The leading server does the same within seconds, so a failure here is of no consequence.
    await mirrorToObject(cluster, records).catch(() => undefined);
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

export async function readRecords(cluster: ClusterConnection): Promise<BackupRecords> {
  return withMember(cluster, await newestMember(cluster), readBackupRecords);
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
    current === undefined ? { compress: cluster.directory?.kind !== "local" } : specOfPolicy(current);
  return policyOfSpec(applyFlags(cluster.platform, spec, options, protection), cluster.snapshotsDir);
}

async function propose(cluster: ClusterConnection, proposal: Proposal, signal?: AbortSignal): Promise<BackupRecords> {
  await withMember(cluster, await newestMember(cluster), (client) =>
    client.put({ key: utf8(backupKeys.proposal), value: encodeRecord(proposal) }),
  );
  const remedy = "it may still take effect; see `triarch snapshot schedule`";
  for (
    const endMs = cluster.platform.clock.monotonicMs() + patienceMs;
    cluster.platform.clock.monotonicMs() < endMs;
    await cluster.platform.timers.sleep(pollMs)
  ) {
    if (signal?.aborted === true) throw new OperationError("interrupted", "interrupted", { remedy });
    const records = await readRecords(cluster).catch(() => undefined);
    if (records === undefined) continue;
    const { id, outcome, reason = "another change replaced it" } = records.proposal ?? {};
    if (id === proposal.id && outcome === "accepted") return records;
    if (id !== proposal.id || outcome === "rejected") {
      throw new OperationError("rejected", `the backup policy was rejected: ${reason}`, {
        remedy:
          "nothing was changed; files and credentials must be on every server, whose environment is not this shell's",
      });
    }
  }
  throw new OperationError("timeout", "the leader did not review the policy; it may still run version 0.2.0", {
    remedy,
  });
}

async function mirrorToObject(cluster: ClusterConnection, { policy, policyRevision }: BackupRecords): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const client = cleanup.adopt(await cluster.connect("triarch-schedule", 2_000), (opened) => opened.close());
  const object = await readClusterObject(client);
  if (object === undefined || isRollingOut(object.status?.rollout)) return;
  if ((await readRecords(cluster)).policyRevision !== policyRevision) return;
  await client.update(objectRefs.clusters, withMirroredBackup(object, specOfPolicy(policy)));
}

async function asUsage<T>(read: () => Promise<T>): Promise<T> {
  return read().catch((cause: unknown) => {
    if (cause instanceof OperationError) throw cause;
    throw new OperationError("usage", messageOf(cause), { remedy: "nothing was changed", cause });
  });
}
