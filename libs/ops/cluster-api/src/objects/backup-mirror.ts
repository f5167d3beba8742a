// Writes the backup policy in effect to `spec.backup`. An annotation tells that write from an edit: otherwise the leader
// would propose it again if the policy had changed once more before the leader saw it.
import { isDeepStrictEqual } from "node:util";
import type { BackupSpec } from "@triarch/backups";
import type { ClusterObject } from "./definitions.ts";

const annotation = "triarch.dev/mirrored-backup";

export function withMirroredBackup(cluster: ClusterObject, backup: BackupSpec | undefined): ClusterObject {
  const { metadata, spec } = cluster;
  if (isDeepStrictEqual(spec?.backup, backup)) return cluster;
  const mark = JSON.stringify({ generation: (metadata.generation ?? 0) + 1, backup });
  const annotations = { ...metadata.annotations, [annotation]: mark };
  return { ...cluster, metadata: { ...metadata, annotations }, spec: { ...spec, backup } };
}

/** Whether `spec.backup` was last written by `withMirroredBackup`, and the leader has not reported on it yet. */
export function isUnseenMirror({ metadata, spec, status }: ClusterObject): boolean {
  try {
    const mark = JSON.parse(metadata.annotations?.[annotation] ?? "") as { generation: number; backup?: BackupSpec };
    const isUnseen = (status?.backup?.observedGeneration ?? 0) < mark.generation;
    return isUnseen && mark.generation <= (metadata.generation ?? 0) && isDeepStrictEqual(mark.backup, spec?.backup);
  } catch {
    return false;
  }
}
