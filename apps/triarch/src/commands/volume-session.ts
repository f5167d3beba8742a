// The connection, progress and questions that the `triarch volume` commands share.
import type { BalancedKubeClient } from "@triarch/client";
import { openCluster, type ClusterTarget } from "@triarch/cluster-api";
import type { Platform } from "@triarch/platform";
import { printable, type Progress } from "@triarch/reporting";
import { terminalProgress } from "../output/progress.ts";
import { promptToContinue } from "../output/prompt.ts";

export type Flags = ClusterTarget & { readonly output?: "json" };

export interface Session {
  readonly client: BalancedKubeClient;
  readonly progress: Progress;
}

const requestTimeoutMs = 30_000;

export async function withSession<T>(
  platform: Platform,
  flags: Flags,
  work: (session: Session) => Promise<T>,
): Promise<T> {
  const client = await (await openCluster(flags, { platform })).connect("triarch-volume", requestTimeoutMs);
  try {
    return await work({ client, progress: terminalProgress(platform) });
  } finally {
    await client.close();
  }
}

/** With `-o json`, standard output has only the result. */
export function announcer({ console }: Platform, { output }: Flags): (text: string) => void {
  return (text) => (output === "json" ? console.error(printable(text)) : console.log(printable(text)));
}

/** Without a terminal, only `--yes` confirms. */
export async function isConfirmed(
  platform: Platform,
  { yes, signal }: { readonly yes: boolean | undefined; readonly signal: AbortSignal },
): Promise<boolean> {
  return yes === true || (platform.process.stdin.isTTY && (await promptToContinue(platform, signal)));
}
