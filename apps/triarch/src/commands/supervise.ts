// The hidden command that runs in the background of `up`.
import type { Platform } from "@triarch/platform";
import { runLocalSupervisor } from "@triarch/host";

export function superviseCommand(platform: Platform, planFile: string): Promise<void> {
  return runLocalSupervisor(planFile, { platform });
}
