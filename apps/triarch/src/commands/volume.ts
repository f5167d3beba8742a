// `triarch volume accept-empty`.
import { openCluster, type ClusterTarget } from "@triarch/cluster-api";
import { acceptEmptyVolume } from "@triarch/admin";
import { printable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

export async function acceptEmptyCommand(
  platform: Platform,
  claim: string,
  flags: ClusterTarget & { readonly node?: string; readonly timeout: number },
  signal: AbortSignal,
): Promise<number> {
  const cluster = await openCluster(flags, { platform });
  const options = { node: flags.node, timeoutMs: flags.timeout, signal };
  const { node, earlierAt } = await acceptEmptyVolume(cluster, claim, options);
  const text =
    earlierAt === undefined
      ? `Claim ${claim} has a directory on ${node}, and its pods can start.`
      : `Nothing was changed: claim ${claim} got an empty volume at ${earlierAt}, and ${node} still has it.`;
  platform.console.log(printable(text));
  return 0;
}
