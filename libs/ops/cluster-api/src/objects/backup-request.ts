// What `triarch snapshot schedule` adds to its edit of `spec.backup`. With it, the servers review even an unchanged policy,
// and the command recognises its own result.
import type { BackupSpec } from "@triarch/backups";
import type { ClusterObject } from "./definitions.ts";

export interface BackupRequest {
  readonly id: string;
  /** In any other store, the request has come back with a restore. */
  readonly storeId: string;
  /** The revision of the policy that the command has changed. */
  readonly basedOn: number;
  /** The operator has named the directory, so the servers accept it on the disk where it is now. */
  readonly namesDirectory: boolean;
  /** The operator wants no encryption. An edit alone does not turn it off by omitting the keys. */
  readonly isPlain: boolean;
}

const annotation = "triarch.dev/backup-request";

export function withBackupRequest(cluster: ClusterObject, backup: BackupSpec, request: BackupRequest): ClusterObject {
  const { metadata, spec } = cluster;
  const annotations = { ...metadata.annotations, [annotation]: JSON.stringify(request) };
  return { ...cluster, metadata: { ...metadata, annotations }, spec: { ...spec, backup } };
}

export function backupRequestOf({ metadata }: ClusterObject): BackupRequest | undefined {
  try {
    const { id, storeId, basedOn, namesDirectory, isPlain } = JSON.parse(
      metadata.annotations?.[annotation] ?? "",
    ) as Record<string, unknown>;
    if (typeof id !== "string" || typeof storeId !== "string" || typeof basedOn !== "number") return undefined;
    return { id, storeId, basedOn, namesDirectory: namesDirectory === true, isPlain: isPlain === true };
  } catch {
    return undefined;
  }
}
