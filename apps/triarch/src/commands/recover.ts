// `triarch recover` rebuilds a cluster that has lost its quorum; `triarch repair` rebuilds a single member.
import { printable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import {
  nextSteps,
  recoverCluster,
  renderSurvey,
  repairStore,
  type RecoveryResult,
  type RepairResult,
} from "@triarch/recovery";
import { terminalProgress } from "../output/progress.ts";
import { promptToContinue } from "../output/prompt.ts";

export interface RecoverOptions {
  readonly dataDir: string;
  readonly yes?: boolean;
}

export async function recoverCommand(
  platform: Platform,
  options: RecoverOptions,
  signal: AbortSignal,
): Promise<number> {
  const result = await recoverCluster(
    options.dataDir,
    {
      progress: terminalProgress(platform),
      confirm: ({ survey, best }) => confirm(platform, renderSurvey(survey, best), options, signal),
      signal,
    },
    { platform },
  );
  platform.console.log(describe(result));
  return 0;
}

export async function repairCommand(platform: Platform, options: RecoverOptions, signal: AbortSignal): Promise<number> {
  const result = await repairStore(
    options.dataDir,
    {
      progress: terminalProgress(platform),
      confirm: ({ damage, revision }) => {
        const outcome = `The repair keeps everything up to revision ${revision}. Later writes, if any, will be lost.`;
        return confirm(platform, [...damage.map(printable), outcome].join("\n"), options, signal);
      },
      signal,
    },
    { platform },
  );
  platform.console.log(describe(result));
  return 0;
}

function describe(result: RecoveryResult | RepairResult): string {
  if (result.kind === "resumed") return "Completed the interrupted operation. The cluster can be started.";
  if (result.kind === "intact") return `The store is intact at revision ${result.revision}; nothing was changed.`;
  const { root, revision, target, kept } = result;
  return `Rebuilt ${root} from revision ${revision}.\n${nextSteps(target, root, kept)}`;
}

async function confirm(
  platform: Platform,
  plan: string,
  { yes }: RecoverOptions,
  signal: AbortSignal,
): Promise<boolean> {
  platform.console.log(plan);
  if (yes === true) return true;
  if (!platform.process.stdin.isTTY) return false;
  return promptToContinue(platform, signal);
}
