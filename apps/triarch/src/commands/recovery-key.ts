// `triarch recovery-key export`.
import { openCluster, type ClusterTarget } from "@triarch/cluster-api";
import {
  exportRecoveryKey,
  recipientsLine,
  replaceExposedSecretsKey,
  type KeyReplacement,
  type RecoveryExportOptions,
} from "@triarch/admin";
import { messageOf, OperationError, printable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { terminalProgress } from "../output/progress.ts";

const repeat = "repeat the command with the same file, without --new";

export async function recoveryKeyExportCommand(
  platform: Platform,
  file: string,
  options: ClusterTarget & RecoveryExportOptions,
  signal?: AbortSignal,
): Promise<number> {
  const say = (line: string): void => platform.console.log(printable(line));
  const cluster = await openCluster(options, { platform });
  const { recipient, unreached, replacement } = await exportRecoveryKey(cluster, file, options);
  say(`The recovery key ${recipient} is in ${file}.`);
  say("Keep that file off the servers and apart from the backups: together they rebuild the cluster.");
  if (replacement?.hasFormerKey === true)
    say("The file also holds the former key, which opens only the older backups.");
  else if (options.new === true) say("Backups and copies of them from before now may need the former key.");
  if (unreached.length > 0) {
    const former = replacement === undefined ? "" : ", or encrypt for the former key";
    throw new OperationError(
      "unavailable",
      `these servers have not confirmed it, and may still have the private half${former}: ${unreached.join("; ")}`,
      { remedy: `keep the file; they follow once they run this version. To confirm that, ${repeat}` },
    );
  }
  say(
    options.keep === true
      ? "The servers keep the private half for scheduled drills."
      : "The servers no longer have the private half. For scheduled drills, repeat the command with --keep.",
  );
  if (replacement === undefined) return 0;
  const advice = await finishReplacement(platform, options, replacement, signal);
  if (options.new === true) for (const line of advice) say(line);
  return 0;
}

/** @returns what the operator should know */
async function finishReplacement(
  platform: Platform,
  target: ClusterTarget,
  { backups, exposedSecretsKeys }: KeyReplacement,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  if (backups === undefined) {
    throw new OperationError("unfinished", "the servers have not shown that new backups exclude the former key", {
      remedy: `keep the file, and see \`triarch status\`; then ${repeat}`,
    });
  }
  const { recipients = [], keyFile, drill } = backups.schedule ?? {};
  const advice: string[] = [];
  const line = recipientsLine(backups);
  if (line !== undefined) advice.push(`From now on, ${line}.`);
  if (keyFile !== undefined) {
    advice.push(`The former key finds ${keyFile} in older backups: replace it with \`snapshot schedule --key-file\`.`);
  } else if (recipients.length === 0) {
    const options = { progress: terminalProgress(platform), signal };
    const isReplaced = await replaceExposedSecretsKey(platform, target, exposedSecretsKeys, options).catch(
      (cause: unknown) => {
        const message = `the former key can still read new Secrets: ${messageOf(cause)}`;
        throw new OperationError("unfinished", message, { remedy: `keep the file, and ${repeat}`, cause });
      },
    );
    if (!isReplaced)
      advice.push("The former key finds the keys of encryption-provider-config in older backups: replace them.");
  }
  if (drill?.keyFile !== undefined)
    advice.push(`If ${drill.keyFile} holds the former key, the scheduled drill needs the new one there.`);
  return [...advice, "If the former key is exposed, so are the CAs in older backups: run `triarch certs rotate-ca`."];
}
