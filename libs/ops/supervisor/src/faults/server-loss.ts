// The loss of a whole server, as the rest of the cluster sees a power cut: no packet passes and no process runs.
// Processes are frozen, because nothing might start killed ones again. Packets are dropped, because an interface that
// goes down loses its routes.
import { existsSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { hasCommand, runCommand, watchdogsOf } from "@triarch/machine";
import { isCode } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import type { SupervisorClient } from "../control/supervisor-client.ts";
import { serverLossNoticeMs, type ServerLossFault } from "./fault.ts";

const linkMatches = ["INPUT ! -i lo", "OUTPUT ! -o lo", "FORWARD"];

/**
 * Returns when the fault's duration is over, or `released` has resolved. The caller then disposes of `undo`.
 * @param parts.announce is given the time at which the fault will take effect
 */
export async function loseServer(
  supervisor: SupervisorClient,
  { cutsLink, durationMs }: ServerLossFault,
  parts: { undo: AsyncDisposableStack; announce: (atMs: number) => void; released: Promise<unknown> },
): Promise<void> {
  const { undo, announce, released } = parts;
  const processes = await supervisor.liveProcesses();
  const tools = cutsLink ? await filterTools() : [];
  // An error can only be reported while the host is reachable.
  for (const tool of tools) await filter(tool, "-I", "--test");
  announce(Date.now() + serverLossNoticeMs);
  await delay(serverLossNoticeMs);
  for (const { pid } of processes) {
    // A frozen guard's watchdog would reset the machine.
    if ((await watchdogsOf(systemPlatform, pid)).length > 0) continue;
    undo.defer(() => signal(pid, "SIGCONT"));
    signal(pid, "SIGSTOP");
  }
  for (const tool of tools) {
    await filter(tool, "-I");
    undo.defer(() => filter(tool, "-D"));
  }
  await Promise.race([released, delay(durationMs, undefined, { ref: false })]);
}

export async function filterTools(): Promise<readonly string[]> {
  const hasIpv6 =
    existsSync("/proc/net/if_inet6") && (await hasCommand("ip6tables-restore", { platform: systemPlatform }));
  return hasIpv6 ? ["iptables-restore", "ip6tables-restore"] : ["iptables-restore"];
}

async function filter(tool: string, operation: "-I" | "-D", ...flags: readonly string[]): Promise<void> {
  const rules = linkMatches.map((match) => `${operation} ${match} -m comment --comment triarch-drill -j DROP\n`);
  await runCommand(tool, ["--noflush", "-w", ...flags], {
    input: `*filter\n${rules.join("")}COMMIT\n`,
    platform: systemPlatform,
  });
}

function signal(pid: number, name: "SIGSTOP" | "SIGCONT"): void {
  try {
    process.kill(pid, name);
  } catch (error) {
    if (!isCode(error, "ESRCH")) throw error;
  }
}
