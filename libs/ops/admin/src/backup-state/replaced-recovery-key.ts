// A command never encrypts for a recovery key that has been replaced.
import type { ClusterConnection } from "@triarch/cluster-api";
import { withoutReplacedKeys, type RecoveryRecipient } from "@triarch/backups";
import { readKeyring } from "@triarch/host-files";
import { messageOf, type Progress } from "@triarch/reporting";
import { readRecords } from "./records.ts";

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
