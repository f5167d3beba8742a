import { backupKeyPrefix, backupRecordsOf, type BackupRecords } from "@triarch/backups";
import { prefixEnd, utf8 } from "@triarch/base";
import type { EtcdClient } from "@triarch/etcd-grpc";

/** The backup policy and the state of the backups, as the store has them. */
export async function readBackupRecords(client: Pick<EtcdClient, "range">): Promise<BackupRecords> {
  const key = utf8(backupKeyPrefix);
  return backupRecordsOf((await client.range({ key, rangeEnd: prefixEnd(key) })).kvs);
}
