// `triarch recovery-key export`.
import { openCluster, type ClusterTarget } from "@triarch/access";
import { exportRecoveryKey, type RecoveryExportOptions } from "@triarch/admin";
import { OperationError, printable } from "@triarch/operation";
import type { Platform } from "@triarch/platform";

export async function recoveryKeyExportCommand(
  platform: Platform,
  file: string,
  options: ClusterTarget & RecoveryExportOptions,
): Promise<number> {
  const { recipient, unreached } = await exportRecoveryKey(await openCluster(options, { platform }), file, options);
  platform.console.log(printable(`The recovery key ${recipient} is in ${file}.`));
  platform.console.log("Keep that file off the servers and apart from the backups: together they rebuild the cluster.");
  if (options.new === true) platform.console.log("Backups and copies of them from before now may need the former key.");
  if (unreached.length > 0) {
    throw new OperationError(
      "unavailable",
      `these servers have not confirmed it, and may still have the private half: ${unreached.join("; ")}`,
      {
        remedy:
          "keep the file; they follow once they run this version. To confirm that, repeat the command, without --new",
      },
    );
  }
  platform.console.log(
    options.keep === true
      ? "The servers keep the private half for scheduled drills."
      : "The servers no longer have the private half. For scheduled drills, repeat the command with --keep.",
  );
  return 0;
}
