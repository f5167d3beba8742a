import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { openS3Folder } from "@triarch/backup";
import { expired, parseSnapshotName, type SnapshotSchedule } from "./schedule.ts";

/**
 * Uploads the local snapshots that the bucket lacks, newest first, then applies the retention there. Nothing is deleted
 * unless all uploads succeeded, and objects with other names are never touched.
 *
 * @throws BackupError
 */
export async function uploadSnapshots(schedule: SnapshotSchedule, nowMs: number, signal: AbortSignal): Promise<void> {
  if (schedule.s3 === undefined) return;
  using folder = await openS3Folder(schedule.s3, signal);
  const remote = new Set((await folder.list()).map(({ name }) => name));
  const missing = (await readdir(schedule.directory)).filter(
    (name) => parseSnapshotName(name) !== undefined && !remote.has(name),
  );
  const old = new Set(expired([...remote, ...missing], schedule, nowMs));
  for (const name of missing.sort().reverse())
    if (!old.has(name)) await folder.upload(name, join(schedule.directory, name));
  for (const name of old) if (remote.has(name)) await folder.remove(name);
  await folder.abortUploads((name) => (parseSnapshotName(name)?.atMs ?? nowMs) < nowMs);
}
