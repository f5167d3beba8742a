// The rule that holds back new connections to the virtual IP during a hand-over.
import { isIPv6 } from "node:net";
import { tryCommand } from "@triarch/machine";
import type { Platform } from "@triarch/platform";

const timeoutMs = 5_000;

/** Removes the rule of a supervisor that was killed during a drain. */
export async function removeLeftOverFilter(platform: Platform, address: string): Promise<void> {
  await synFilter(platform, "-D", address);
}

/** @returns whether it succeeded */
export async function synFilter(platform: Platform, operation: "-I" | "-D", address: string): Promise<boolean> {
  const rule = ["INPUT", "-d", address, "-p", "tcp", "--syn", "-m", "comment", "--comment", "triarch-virtual-ip"];
  const tool = isIPv6(address) ? "ip6tables" : "iptables";
  return (
    (await tryCommand(tool, ["-w", "2", operation, ...rule, "-j", "DROP"], { timeoutMs, platform })).exitCode === 0
  );
}
