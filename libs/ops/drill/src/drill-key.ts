// The key with which the restore drill opens the backups: one that the operator would have after the loss of all servers.
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ClusterConnection } from "@triarch/cluster-api";
import { deploymentOf, readRecoveryKey } from "@triarch/admin";
import { cipherOf, type SnapshotSchedule } from "@triarch/backups";

export type DrillKey =
  | { readonly kind: "found"; readonly keyFile: string | undefined }
  /** The operator has it, but not here. */
  | { readonly kind: "elsewhere"; readonly reason: string }
  /** The backups are not encrypted, so all but the keys beside them can be checked. */
  | { readonly kind: "missing"; readonly reason: string };

/** @param scratchDir private, and removed by the caller */
export async function findDrillKey(
  access: ClusterConnection,
  schedule: SnapshotSchedule,
  { given, scratchDir }: { readonly given: string | undefined; readonly scratchDir: string },
): Promise<DrillKey> {
  const named = given ?? [schedule.drill?.keyFile, schedule.keyFile].find((file) => file && existsSync(file));
  if (named !== undefined) return { kind: "found", keyFile: named };
  const { preparesForLoss } = deploymentOf(access);
  const recovery = preparesForLoss ? await readRecoveryKey(access) : undefined;
  if (recovery?.isExported === true && recovery.identity !== undefined) {
    const keyFile = join(scratchDir, "recovery.key");
    await writeFile(keyFile, recovery.identity, { mode: 0o600 });
    return { kind: "found", keyFile };
  }
  if (cipherOf(schedule) !== undefined)
    return { kind: "elsewhere", reason: "needs --key-file, because the backups are encrypted" };
  if (!preparesForLoss) return { kind: "found", keyFile: undefined };
  const reason =
    recovery?.isExported === true
      ? "the drill did not have the recovery key; pass --key-file, or run `triarch recovery-key export FILE --keep` with it"
      : "the recovery key is only on the servers, so after their loss the backups restore no Secret; run `triarch recovery-key export FILE`";
  return { kind: "missing", reason };
}
