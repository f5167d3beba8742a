import { existsSync } from "node:fs";
import { syncRouting } from "@triarch/cni";
import { removeRules, type IpFamily } from "@triarch/iptables";
import { heldAddresses, releaseAddress } from "./addresses.ts";
import { detectOwnership } from "./ownership.ts";
import { recordedSysctls, writeSysctls } from "./sysctls.ts";

/** Undoes everything that kube-proxy did to this network namespace, and nothing else. */
export async function cleanUp(isHost: boolean): Promise<void> {
  const families: IpFamily[] = existsSync("/proc/net/if_inet6") ? ["IPv4", "IPv6"] : ["IPv4"];
  const problems: string[] = [];
  for (const family of families) {
    try {
      const ownership = await detectOwnership(family, isHost);
      // First, because route_localnet must never be on without the rule that guards it.
      await writeSysctls(recordedSysctls(ownership));
      await removeRules(ownership.owns, family);
    } catch (error) {
      problems.push((error as Error).message);
    }
  }
  for (const address of await heldAddresses()) await releaseAddress(address);
  problems.push(...(await syncRouting({ mode: "direct", families, ownIps: [], peers: [], serviceCidrs: [] })));
  if (problems.length > 0) throw new Error(`cleanup is incomplete: ${problems.join("; ")}`);
}
