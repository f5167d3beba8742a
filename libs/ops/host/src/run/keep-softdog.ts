// Loads softdog for a host that has chosen it, and again if it has been unloaded. Only the guard arms it.
import { typedSettings, type Settings } from "@triarch/plans";
import { loadSoftdog, softdog, softdogRemedy } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

const checkEveryMs = 30_000;

/** Resolves after the first attempt. Meanwhile the guard makes no commitment, and `status` says why. */
export async function keepSoftdog(platform: Platform, settings: Settings, logger: Logger): Promise<void> {
  if (typedSettings(settings).watchdogDevice !== softdog) return;
  let lastProblem: string | undefined;
  const load = async (): Promise<void> => {
    const problem = await loadSoftdog(platform);
    if (problem !== undefined && problem !== lastProblem) logger.warn({ problem }, `${problem}; ${softdogRemedy}`);
    lastProblem = problem;
    platform.timers.after(checkEveryMs, () => void load()).unref();
  };
  await load();
}
