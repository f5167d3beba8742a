// The addresses that kube-proxy adds to interfaces. They carry our protocol number as their metric, which identifies them.
import { routeProtocol } from "@triarch/cni";
import { networkReader, runCommand, tryCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { familyOf, hostCidr } from "@triarch/packet-rules";

export interface OwnAddress {
  readonly ip: string;
  readonly device: string;
}

/** Adds or renews addresses. The kernel never selects them as the source of the host's other traffic. */
export async function holdAddresses(
  addresses: readonly OwnAddress[],
  lifetimeSeconds: number | "forever",
): Promise<void> {
  if (addresses.length === 0) return;
  const commands = addresses.map(({ ip, device }) => {
    const options = familyOf(ip) === "IPv6" ? "nodad" : device === "lo" ? "scope host" : "";
    return `address replace ${hostCidr(ip)} dev ${device} metric ${routeProtocol} noprefixroute ${options} valid_lft ${lifetimeSeconds} preferred_lft 0\n`;
  });
  await runCommand("ip", ["-force", "-batch", "-"], { input: commands.join(""), platform: systemPlatform });
}

/** An address that has already expired is not an error. */
export async function releaseAddress({ ip, device }: OwnAddress): Promise<void> {
  await tryCommand("ip", ["address", "del", hostCidr(ip), "dev", device], { platform: systemPlatform });
}

/** The addresses that this or an earlier process added. */
export async function heldAddresses(): Promise<OwnAddress[]> {
  const links = await networkReader(systemPlatform).addresses();
  return links.flatMap(({ ifname, addr_info = [] }) =>
    addr_info.filter(({ metric }) => metric === routeProtocol).map(({ local }) => ({ ip: local, device: ifname })),
  );
}
