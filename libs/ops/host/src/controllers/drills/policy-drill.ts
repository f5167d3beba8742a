// The restore drill that the backup policy schedules by an interval. Its last result is also a record of the backups.
import { readBackupRecords } from "@triarch/cluster-api";
import { backupKeys, encodeRecord, nextDueMs, type BackupRecords } from "@triarch/backups";
import { utf8 } from "@triarch/base";
import type { LeaderPass } from "../leader-task.ts";

const timeoutMs = 3_000;

export async function isPolicyDrillDue(pass: LeaderPass): Promise<boolean> {
  const { policy, last, drill } = await readRecords(pass);
  if (policy?.drill === undefined || policy.stopped === true || last?.goodAtMs === undefined) return false;
  const nowMs = pass.clock.nowMs();
  return nowMs >= nextDueMs(policy.drill, drill, nowMs);
}

/** A drill that was skipped or has died stores no result, and `status` must not go on showing an earlier one. */
export async function ensureBackupRecord(pass: LeaderPass, window: string, message: string): Promise<void> {
  const atMs = Date.parse(window);
  const { policy, drill } = await readRecords(pass);
  if (policy?.drill === undefined || (drill?.atMs ?? 0) >= atMs) return;
  const value = encodeRecord({ atMs, passed: false, detail: `it did not finish: ${message}` });
  await pass.store.call({ url: pass.leader.endpoint.etcdUrl, timeoutMs }, (client) =>
    client.put({ key: utf8(backupKeys.drill), value }),
  );
}

function readRecords({ store, leader }: LeaderPass): Promise<BackupRecords> {
  return store.call({ url: leader.endpoint.etcdUrl, timeoutMs }, readBackupRecords);
}
