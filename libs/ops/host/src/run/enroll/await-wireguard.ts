// `triarch config set` returns when the servers have applied a setting, and the agents follow some seconds later. The
// remedy for NAT has a command for the agent right after that one.
import { inspectDataDirectory, mayBeBehindNat, usesWireGuard } from "@triarch/host-files";
import type { Platform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";
import type { HostOptions } from "../../installed/host-options.ts";

const waitMs = 60_000;
const pollMs = 500;

/** Gives a running agent time to apply `pod-routing wireguard` if its new flags need that. The caller checks the result. */
export async function awaitWireGuard(
  platform: Platform,
  { dataDir, settings }: Pick<HostOptions, "dataDir" | "settings">,
  signal: AbortSignal,
): Promise<void> {
  if (!mayBeBehindNat(settings)) return;
  for (let waitedMs = 0; waitedMs < waitMs; waitedMs += pollMs) {
    const directory = await inspectDataDirectory(dataDir, { platform });
    if (directory.kind !== "agent" || usesWireGuard(directory.spec.settings)) return;
    if (waitedMs === 0) {
      if ((await new SupervisorClient(directory.paths, { platform }).status()) === undefined) return;
      platform.console.error("Waiting for this agent to apply pod-routing wireguard.");
    }
    await platform.timers.sleep(pollMs, { signal });
  }
}
