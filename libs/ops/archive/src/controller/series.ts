// Names the series that a policy's files belong to. A change of key, destination or credentials starts a new one, so that
// it begins with a new snapshot and never takes up older files.
import { createHash } from "node:crypto";
import { readFile, stat } from "node:fs/promises";
import { cipherOf, protectionId, readBundle, type BundleDescription } from "@triarch/backup";
import type { BackupDirectory } from "../storage/backup-directory.ts";
import type { TransferThread } from "../storage/transfer-thread.ts";
import { continuousTargets, type SnapshotSchedule } from "../policy/schedule.ts";
import type { BackupOptions, Installation } from "./backup-store.ts";
import type { RecordWriter } from "./record-writer.ts";

/** What the parts of a session share. */
export interface SeriesContext extends BackupOptions {
  readonly schedule: SnapshotSchedule;
  readonly series: string;
  readonly continuous: ReturnType<typeof continuousTargets>;
  readonly directory: BackupDirectory;
  readonly transfers: TransferThread;
  readonly records: RecordWriter;
}

/** The same on every server. Certificates are not: each server signs the CAs again with the same keys. */
const sharedKeys = /^pki\/.*\.key$|^pki\/keyring\.json$|^files\/encryption-provider-config/;

/** @throws BackupError | EncryptionError if a key cannot be read */
export async function seriesOf(
  schedule: SnapshotSchedule,
  historyId: string,
  installation: Installation | undefined,
): Promise<string> {
  const { usesDataDirectory, directory, s3 } = schedule;
  const variant = createHash("sha256").update(
    JSON.stringify([
      await protectionId(schedule),
      continuousTargets(schedule, installation?.isServer === true),
      usesDataDirectory === true || directory,
      [s3?.url, s3?.endpoint],
    ]),
  );
  const bundle = await bundleOf(schedule, installation);
  for (const [name, content] of bundle === undefined ? [] : await readBundle(bundle))
    if (sharedKeys.test(name)) variant.update(content);
  return `${installation?.clusterId ?? historyId.slice(0, 6)}-${historyId}-${variant.digest("hex").slice(0, 8)}`;
}

/** The cluster's keys go only into a backup that is encrypted. */
export async function bundleOf(
  schedule: SnapshotSchedule,
  installation: Installation | undefined,
): Promise<BundleDescription | undefined> {
  if (installation === undefined || cipherOf(schedule) === undefined) return undefined;
  return JSON.parse(await readFile(installation.bundleFile, "utf8")) as BundleDescription;
}

/** Changes with each phase of a key rotation, which restarts no master. Empty if the backups carry no keys. */
export async function keysVersion(schedule: SnapshotSchedule, installation: Installation | undefined): Promise<string> {
  const keyring = (await bundleOf(schedule, installation).catch(() => undefined))?.files["pki/keyring.json"];
  const stats = keyring === undefined ? undefined : await stat(keyring).catch(() => undefined);
  return stats === undefined ? "" : `/${stats.mtimeMs}`;
}

export function directoryOf(schedule: SnapshotSchedule, installation: Installation | undefined): string {
  return schedule.usesDataDirectory === true && installation ? installation.directory : schedule.directory;
}
