// Names the series that a policy's files belong to. A change of key, destination or credentials starts a new one, so that
// it begins with a new snapshot and never takes up older files.
import { createHash } from "node:crypto";
import type { Platform } from "@triarch/platform";
import { cipherOf, protectionId } from "../io/protection.ts";
import { readBundle, type BundleDescription } from "../io/bundle-files.ts";
import { withoutReplacedKeys } from "../io/replaced-keys.ts";
import type { RetentionScope } from "../catalog/retention.ts";
import { isRetentionHeld, type HistoryRecord } from "../policy/records.ts";
import type { BackupDirectory } from "../storage/backup-directory.ts";
import type { TransferThread } from "../storage/transfer-thread.ts";
import { continuousTargets, type SnapshotSchedule } from "../policy/schedule.ts";
import type { BackupOptions, Installation } from "./backup-store.ts";
import { readDescription, recoveryKeyIn, type ClusterKeys } from "./cluster-keys.ts";
import { clusterOfHistory, type HistoryEnd } from "./history-keeper.ts";
import type { Lineage } from "./lineage.ts";
import type { RecordWriter } from "./record-writer.ts";

/** What the parts of a session share. */
export interface SeriesContext extends BackupOptions {
  readonly schedule: SnapshotSchedule;
  readonly policyRevision: number;
  readonly series: string;
  readonly history: HistoryRecord;
  /** Undefined in a history without an anchor. */
  readonly lineage: Lineage | undefined;
  /** False once the store has another history, or this member has ended it. */
  readonly isCurrent: () => boolean;
  /** The session is closed, and the next one has a new history. */
  readonly endHistory: (end: HistoryEnd) => void;
  /** Undefined for a server without a supervisor. */
  readonly keys: ClusterKeys | undefined;
  readonly continuous: ReturnType<typeof continuousTargets>;
  readonly directory: BackupDirectory;
  readonly transfers: TransferThread;
  readonly records: RecordWriter;
}

/** The same on every server. Certificates are not: each server signs the CAs again with the same keys. */
const sharedKeys = /^pki\/.*\.key$|^pki\/keyring\.json$|^files\/encryption-provider-config/;
/** Unlike the keyring, this file may lose keys, so each version needs the recovery files of a series of its own. */
const ownEncryptionKeys = /^files\/encryption-provider-config/;

/** @throws BackupError | EncryptionError if a key cannot be read */
export async function seriesOf(
  platform: Platform,
  schedule: SnapshotSchedule,
  history: Pick<HistoryRecord, "id" | "cluster">,
  installation: Installation | undefined,
): Promise<string> {
  const { usesDataDirectory, directory, s3 } = schedule;
  const variant = createHash("sha256").update(
    JSON.stringify([
      await protectionId(schedule, { platform }),
      continuousTargets(schedule, installation?.isServer === true),
      usesDataDirectory === true || directory,
      [s3?.url, s3?.endpoint],
    ]),
  );
  const distinguishing = cipherOf(schedule) === undefined ? ownEncryptionKeys : sharedKeys;
  for (const [name, content] of installation === undefined
    ? []
    : await readBundle(await readDescription(platform, installation), { platform }))
    if (distinguishing.test(name)) variant.update(content);
  return `${clusterOfHistory(history, installation?.clusterId)}-${history.id}-${variant.digest("hex").slice(0, 8)}`;
}

/** The cluster's keys go only into a backup that is encrypted. */
export async function bundleOf(
  platform: Platform,
  schedule: SnapshotSchedule,
  installation: Installation | undefined,
): Promise<BundleDescription | undefined> {
  if (installation === undefined || cipherOf(schedule) === undefined) return undefined;
  return readDescription(platform, installation);
}

/**
 * Once it has been exported, the recovery key also opens the backups that are encrypted for the operator's keys. A key
 * that it replaced does not, even if the policy names it.
 */
export async function withRecoveryRecipient(
  platform: Platform,
  schedule: SnapshotSchedule,
  installation: Installation | undefined,
): Promise<SnapshotSchedule> {
  if (installation === undefined || cipherOf(schedule) !== "age") return schedule;
  const key = recoveryKeyIn(await readBundle(await readDescription(platform, installation), { platform }));
  if (key?.isExported !== true) return schedule;
  return { ...schedule, recipients: withoutReplacedKeys([...(schedule.recipients ?? []), key.recipient], key) };
}

export function retentionScope({ series, clock, store }: SeriesContext): RetentionScope {
  return { series, nowMs: clock.nowMs(), isHeld: isRetentionHeld((key) => store.read(key)) };
}

/** Changes with each phase of a key rotation, which restarts no server. Empty if the backups carry no keys. */
export async function keysVersion(
  platform: Platform,
  schedule: SnapshotSchedule,
  installation: Installation | undefined,
): Promise<string> {
  const keyring = (await bundleOf(platform, schedule, installation).catch(() => undefined))?.files["pki/keyring.json"];
  const stats = keyring === undefined ? undefined : await platform.files.stat(keyring).catch(() => undefined);
  return stats === undefined ? "" : `/${stats.mtimeMs}`;
}

export function directoryOf(schedule: SnapshotSchedule, installation: Installation | undefined): string {
  return schedule.usesDataDirectory === true && installation ? installation.directory : schedule.directory;
}
