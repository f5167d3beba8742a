// The hidden command that holds a drill's fault until its standard input closes.
import type { Platform } from "@triarch/platform";
import { holdFaultCommand } from "@triarch/supervisor";

export function holdFault(
  _platform: Platform,
  dataDir: string,
  request: string,
  options: object,
  signal: AbortSignal,
): Promise<number> {
  return holdFaultCommand(dataDir, request, options, signal);
}
