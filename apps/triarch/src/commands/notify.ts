// `triarch notify test`, and the notifier's process.
import { hasNotifier, runNotifier, testNotifications, type NotifierOptions } from "@triarch/admin";
import { openCluster, type ClusterTarget } from "@triarch/cluster-api";
import type { Platform } from "@triarch/platform";
import { printableJson, renderTable, usageError } from "@triarch/reporting";
import { manageHeap } from "@triarch/telemetry";

/** @returns 1 unless every server has reached every receiver */
export async function notifyTestCommand(
  platform: Platform,
  options: ClusterTarget & { readonly output?: "json" },
): Promise<number> {
  const cluster = await openCluster(options, { platform });
  if (!hasNotifier(cluster)) throw usageError("no address is set", "run `triarch config set notify URL`");
  const results = await testNotifications(cluster);
  const rows = results.map(({ server, receiver = "-", error }) => [server, receiver, error ?? "accepted"]);
  platform.console.log(
    options.output === "json" ? printableJson(results) : renderTable(["SERVER", "RECEIVER", "RESULT"], rows),
  );
  return results.every(({ error }) => error === undefined) ? 0 : 1;
}

export async function notifyRunCommand(
  platform: Platform,
  options: NotifierOptions,
  signal: AbortSignal,
): Promise<never> {
  manageHeap();
  await runNotifier(platform, options, signal);
  // A receiver that hangs must not delay the host's shutdown.
  return platform.process.exit(0);
}
