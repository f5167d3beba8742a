import { existsSync } from "node:fs";
import { messageOf } from "@triarch/base";
import { HostPortFile, listLinks, syncRouting } from "@triarch/cni";
import { RuleSet, type IpFamily } from "@triarch/iptables";
import { itemsRemovedBy, type RemovedBy } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { removeLink, syncRoutingRules } from "@triarch/wireguard";
import { heldAddresses, releaseAddress } from "./addresses.ts";
import { clearStaleFlows } from "./conntrack.ts";
import type { ProxyFlags } from "./flags.ts";
import { allPortmapChains } from "./migrations.ts";
import { detectOwnership } from "./ownership.ts";
import { recordedSysctls, writeSysctls } from "./sysctls.ts";

type CleanupFlags = Pick<ProxyFlags, "host" | "stateDir">;

/** Undoes everything that kube-proxy did to this network namespace, and nothing else. */
export async function cleanUp(flags: CleanupFlags): Promise<void> {
  const families: IpFamily[] = existsSync("/proc/net/if_inet6") ? ["IPv4", "IPv6"] : ["IPv4"];
  const problems: string[] = [];
  /** The rules of a family stay if its sysctls could not be restored, because they record and guard those. */
  const intact = new Set(families);
  const inEachFamily = (remove: (family: IpFamily) => Promise<unknown>) => async () => {
    for (const family of intact) {
      await remove(family).catch((error: unknown) => {
        intact.delete(family);
        problems.push(messageOf(error));
      });
    }
  };
  const removeRouting = async (): Promise<void> => {
    problems.push(...(await syncRouting({ mode: "direct", families, ownIps: [], peers: [], serviceCidrs: [] })));
  };
  const removals: Record<RemovedBy<"kube-proxy">, () => Promise<void>> = {
    sysctls: inEachFamily(async (family) => writeSysctls(recordedSysctls(await detectOwnership(family, flags.host)))),
    rules: inEachFamily((family) => removeRules(family, flags)),
    addresses: async () => {
      for (const address of await heldAddresses()) await releaseAddress(address);
    },
    routes: removeRouting,
    tunnel: removeRouting,
    wireGuard: async () => {
      for (const family of families) await syncRoutingRules(systemPlatform, family, []);
      await removeLink(systemPlatform, await listLinks());
    },
  };
  for (const remove of new Set(itemsRemovedBy("kube-proxy").map((item) => removals[item]))) await remove();
  if (problems.length > 0) throw new Error(`cleanup is incomplete: ${problems.join("; ")}`);
}

async function removeRules(family: IpFamily, { host, stateDir }: CleanupFlags): Promise<void> {
  const { owns } = await detectOwnership(family, host);
  await new RuleSet({
    family,
    owns,
    jumps: [],
    foreignChains: (table, kernel) => ({ obsolete: table === "nat" && !host ? allPortmapChains(kernel) : [] }),
  }).commit();
  // A UDP client that keeps sending would otherwise never reach the machine's own server on that port.
  const pods = stateDir === undefined ? [] : (new HostPortFile(systemPlatform, stateDir).read()?.pods ?? []);
  const udpPorts = pods.flatMap(({ ports }) => ports).filter(({ protocol }) => protocol === "udp");
  await clearStaleFlows(
    family,
    udpPorts.map(({ hostPort }) => ({ ip: undefined, port: hostPort, endpoints: [] })),
  );
}
