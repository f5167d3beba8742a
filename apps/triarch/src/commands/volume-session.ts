// The connection, progress and questions that the `triarch volume` commands share.
import type { BalancedKubeClient } from "@triarch/client";
import { openCluster, type ClusterTarget } from "@triarch/cluster-api";
import type { Platform } from "@triarch/platform";
import { printable, type Progress } from "@triarch/reporting";
import { steadyProgress } from "../output/progress.ts";
import { promptToContinue } from "../output/prompt.ts";

export type Flags = ClusterTarget & { readonly output?: "json" };

export interface Session {
  readonly client: BalancedKubeClient;
  readonly progress: Progress;
  /** Runs work that shows itself, or waits for the operator. */
  readonly visibly: <T>(work: () => Promise<T>) => Promise<T>;
}

const requestTimeoutMs = 30_000;
const silenceMsMax = 2_500;

/** Outside the steps of `progress`, it says every few seconds that it waits. */
export async function withSession<T>(
  platform: Platform,
  flags: Flags,
  work: (session: Session) => Promise<T>,
): Promise<T> {
  const shown = steadyProgress(platform);
  let isVisible = false;
  using waiting = platform.timers.every(silenceMsMax, () => isVisible || shown.note("waiting for the cluster"));
  const visibly: Session["visibly"] = async (shownWork) => {
    isVisible = true;
    try {
      return await shownWork();
    } finally {
      isVisible = false;
      waiting.refresh();
    }
  };
  const progress: Progress = {
    note: (text) => shown.note(text),
    step: (title, stepWork, summary) => visibly(() => shown.step(title, stepWork, summary)),
  };
  const client = await (await openCluster(flags, { platform })).connect("triarch-volume", requestTimeoutMs);
  try {
    return await work({ client, progress, visibly });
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
  { visibly }: Session,
  { yes, signal }: { readonly yes: boolean | undefined; readonly signal: AbortSignal },
): Promise<boolean> {
  return yes === true || (platform.process.stdin.isTTY && (await visibly(() => promptToContinue(platform, signal))));
}
