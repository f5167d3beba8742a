// What follows from the replacement of a recovery key, apart from the servers' own backups.
import { openCluster, type ClusterConnection, type ClusterTarget } from "@triarch/access/internal";
import { withoutReplacedKeys, type RecoveryRecipient } from "@triarch/backup/internal";
import { readKeyring } from "@triarch/host-files/internal";
import { typedSettings } from "@triarch/host-plan";
import { messageOf, type Progress } from "@triarch/operation";
import type { Platform } from "@triarch/platform";
import { readRecords } from "../snapshots/records.ts";
import { rotateKeys, type RotationOptions } from "./rotation.ts";

/** The first may only finish a rotation whose key is already in the older backups. */
const rotationsMax = 2;

/**
 * The former recovery key finds the key of Secrets in any older recovery file, and would read the Secrets of every later
 * backup that is not encrypted. @returns false if the operator's own configuration holds that key
 */
export async function replaceExposedSecretsKey(
  platform: Platform,
  target: ClusterTarget,
  exposed: readonly string[],
  options: Pick<RotationOptions, "progress" | "signal">,
): Promise<boolean> {
  const cluster = await openCluster(target, { platform });
  if (typedSettings(cluster.settings).encryptionProviderConfig !== undefined) return false;
  for (let rotations = 0; rotations < rotationsMax; rotations++) {
    const { current } = await cluster.readSecretsKeys();
    if (current === undefined || !exposed.includes(current)) break;
    options.progress.note(
      "replacing the key of Secrets too, because the former recovery key finds it in older backups",
    );
    await rotateKeys(target, { keys: ["secrets"] }, { ...options, wait: true }, { platform });
  }
  return true;
}

/** The recipients that a command encrypts for, of those that the operator named. It notes each that is left out. */
export async function currentRecipients(
  cluster: ClusterConnection,
  named: readonly string[] | undefined,
  progress: Pick<Progress, "note">,
): Promise<readonly string[] | undefined> {
  if (named === undefined || named.length === 0) return named;
  const key = await recoveryRecipient(cluster).catch((error: unknown) => {
    // A backup matters most when the cluster has lost its quorum.
    progress.note(`cannot check whether a recipient is a replaced recovery key: ${messageOf(error)}`);
    return undefined;
  });
  for (const replaced of named.filter((recipient) => key?.retired?.includes(recipient)))
    progress.note(`${replaced} is a replaced recovery key; the current one, ${key?.recipient}, takes its place`);
  return withoutReplacedKeys(named, key);
}

async function recoveryRecipient(cluster: ClusterConnection): Promise<RecoveryRecipient | undefined> {
  const { directory, platform } = cluster;
  if (directory !== undefined) return (await readKeyring(directory.paths.pki, { platform })).recovery;
  return (await readRecords(cluster)).leader?.recoveryKey;
}
