import { announceAddress, AnnounceError, hostNames, tryCommand } from "@triarch/machine";
import { listLinks, planBridge, type Link } from "@triarch/cni";
import type { Component } from "@triarch/client";

/** A command fails if its pod has just ended, so failures are left to the next sync and to the probes of the pods. */
export async function repairBridge(
  { platform, logger }: Component,
  podCidrs: readonly string[],
  links: readonly Link[],
): Promise<void> {
  const { commands, restoredGateways } = planBridge(podCidrs, links);
  if (commands.length === 0) return;
  const { stderr } = await tryCommand("ip", ["-force", "-batch", "-"], { input: `${commands.join("\n")}\n`, platform });
  if (restoredGateways.length === 0) return;
  const device = hostNames.podBridge;
  logger.warn({ device, errors: stderr.trim() }, "set up the pods' bridge again, which another program had changed");
  const mac = (await listLinks()).find(({ name }) => name === device)?.mac;
  if (mac === undefined) return;
  try {
    for (const address of restoredGateways) announceAddress(platform, { address, device, mac });
  } catch (error) {
    // The pods then follow when their neighbor entries expire.
    if (!(error instanceof AnnounceError)) throw error;
  }
}
