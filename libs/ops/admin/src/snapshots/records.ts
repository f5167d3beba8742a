import { readBackupRecords, type ClusterConnection } from "@triarch/access";
import type { BackupRecords } from "@triarch/archive";
import { newestMember, withMember } from "@triarch/recovery";

export async function readRecords(cluster: ClusterConnection): Promise<BackupRecords> {
  return withMember(cluster, await newestMember(cluster), readBackupRecords);
}
