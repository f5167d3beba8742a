// Behind NAT, a host's advertised address is on none of its interfaces. The supervisor puts it on the loopback interface,
// so that the components can listen there, the host reaches itself, and the tunnel can deliver to it.
import { hostNames, networkReader, runCommand } from "@triarch/machine";
import type { Platform } from "@triarch/platform";

const { advertisedAddressMetric: metric } = hostNames;
const tunnels: readonly string[] = [hostNames.wireGuard, hostNames.tunnel];

/** Whether a real interface has the address. That of an agent behind a router is also its address in the tunnels. */
export function isOnInterface(platform: Platform, address: string): boolean {
  return Object.entries(platform.os.networkInterfaces()).some(
    ([name, infos = []]) => !tunnels.includes(name) && infos.some((info) => !info.internal && info.address === address),
  );
}

/**
 * @param address undefined to hold none
 * @throws CommandError
 */
export async function holdAddress(platform: Platform, address: string | undefined): Promise<void> {
  const wanted = address === undefined || isOnInterface(platform, address) ? undefined : address;
  const loopback = (await networkReader(platform).addresses()).find(({ ifname }) => ifname === "lo");
  const present = loopback?.addr_info ?? [];
  const commands = present
    .filter((held) => held.metric === metric && held.local !== wanted)
    .map(({ local, prefixlen }) => `address del ${local}/${prefixlen} dev lo`);
  // With these options, the kernel does not choose it as the source of packets that NAT would not translate.
  if (wanted !== undefined && !present.some(({ local }) => local === wanted)) {
    const options = wanted.includes(":") ? "nodad preferred_lft 0" : "scope host";
    commands.push(`address add ${wanted} dev lo metric ${metric} noprefixroute ${options}`);
  }
  if (commands.length > 0) await runCommand("ip", ["-batch", "-"], { input: `${commands.join("\n")}\n`, platform });
}
