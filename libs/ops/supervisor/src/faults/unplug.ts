// The loss of a machine's link. Its own pods still reach each other, as they would behind an unplugged cable.
import { setTimeout as delay } from "node:timers/promises";
import { hostNames, runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { pinNetworkNamespace } from "./drop-packets.ts";
import { serverLossNoticeMs, type UnplugFault } from "./fault.ts";
import { filterTools } from "./server-loss.ts";

export const unplugChain = "TRI_DRILL";
const { podBridge } = hostNames;
/** In the mangle table, which kube-proxy does not repair. Every packet passes one of these two chains. */
const jumps = [`PREROUTING -j ${unplugChain}`, `POSTROUTING -j ${unplugChain}`];
const rules = ["-i lo", "-o lo", `-i ${podBridge}`, `-o ${podBridge}`].map(
  (match) => `-A ${unplugChain} ${match} -j RETURN`,
);

/**
 * Returns when the fault's duration is over, or `released` has resolved. The caller then disposes of `undo`.
 * @param pid of a process in the machine's network namespace
 */
export async function unplug(
  pid: number,
  { durationMs }: UnplugFault,
  parts: { undo: AsyncDisposableStack; announce: (atMs: number) => void; released: Promise<unknown> },
): Promise<void> {
  const { undo, announce, released } = parts;
  const enter = `--net=${await pinNetworkNamespace(pid, undo)}`;
  const tools = await filterTools();
  const restore = (tool: string, lines: readonly string[], ...flags: string[]): Promise<string> =>
    runCommand("nsenter", [enter, tool, "--noflush", "-w", ...flags], {
      input: ["*mangle", ...lines, "COMMIT", ""].join("\n"),
      platform: systemPlatform,
    });
  // A second unplug fails at the chain, which the two could not share.
  const cut = [`-N ${unplugChain}`, ...rules, `-A ${unplugChain} -j DROP`, ...jumps.map((jump) => `-I ${jump}`)];
  // An error can only be reported while the host is reachable.
  for (const tool of tools) await restore(tool, cut, "--test");
  announce(Date.now() + serverLossNoticeMs);
  await delay(serverLossNoticeMs);
  for (const tool of tools) {
    await restore(tool, cut);
    undo.defer(
      async () =>
        void (await restore(tool, [...jumps.map((jump) => `-D ${jump}`), `-F ${unplugChain}`, `-X ${unplugChain}`])),
    );
  }
  await Promise.race([released, delay(durationMs, undefined, { ref: false })]);
}
