// The CNI plugin creates the pods' bridge and never removes it. A bridge that is left keeps the node's pod range, and the
// plugin then rejects every pod of a node that joins again with another range.
import { hostNames, networkReader, tryCommand } from "@triarch/machine";
import type { Platform } from "@triarch/platform";

export const { podBridge } = hostNames;
/** The kernel removes a pod's interface shortly after its container has exited. */
const attemptsMax = 15;
const retryMs = 200;

/** Removes the bridge, unless it still has ports, which belong to another node or runtime on this machine. */
export async function removePodBridge(platform: Platform): Promise<void> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const ports = await networkReader(platform)
      .links("master", podBridge)
      .catch(() => undefined);
    if (ports === undefined) return;
    if (ports.length === 0) return void (await tryCommand("ip", ["link", "delete", podBridge], { platform }));
    await platform.timers.sleep(retryMs);
  }
}
