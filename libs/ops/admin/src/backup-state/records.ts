import { readBackupRecords, type ClusterConnection } from "@triarch/cluster-api";
import type { BackupRecords } from "@triarch/backups";
import { newestMember, withMember } from "@triarch/recovery";

export async function readRecords(cluster: ClusterConnection): Promise<BackupRecords> {
  return withMember(cluster, await newestMember(cluster), readBackupRecords);
}
