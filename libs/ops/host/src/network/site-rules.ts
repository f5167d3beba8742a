// Leads the connections of a host and of its pods to the private addresses of the servers in its own site. Many providers'
// NAT does not lead back into the network behind it, and others charge for it. The rules must exist before the API can be
// reached, so they are the supervisor's and not kube-proxy's.
import { ipFamily, privateAddressBetween, type HostPlace, type IpFamily } from "@triarch/apimachinery";
import { hostNames, readCommand, runCommand } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { holdAddress } from "./held-address.ts";

const comment = `-m comment --comment ${hostNames.siteRuleComment}`;
const programs = { IPv4: "iptables", IPv6: "ip6tables" } as const;

/** Pure. The rules are of the nat table, in the form in which `iptables -S` prints them. */
export function planSiteRules(own: HostPlace, servers: readonly HostPlace[]): string[] {
  const family = ipFamily(own.address);
  const prefixLength = family === "IPv4" ? 32 : 128;
  return servers.flatMap((server) => {
    const target = privateAddressBetween(own, server);
    const { address, directPorts = [] } = server;
    if (target === undefined || target === address || address === own.address || directPorts.length === 0) return [];
    if (![address, target, own.privateAddress ?? ""].every((ip) => ipFamily(ip) === family)) return [];
    const toPorts = `-p tcp -m multiport --dports ${directPorts.join(",")}`;
    return [
      `-A OUTPUT -d ${address}/${prefixLength} ${toPorts} ${comment} -j DNAT --to-destination ${target}`,
      `-A PREROUTING -d ${address}/${prefixLength} -i ${hostNames.podBridge} ${toPorts} ${comment} -j DNAT --to-destination ${target}`,
      // The kernel has chosen the source for the public interface by then.
      `-A POSTROUTING -d ${target}/${prefixLength} -m conntrack --ctstate DNAT --ctorigdst ${address} ${comment} -j SNAT --to-source ${own.privateAddress}`,
    ];
  });
}

/** @throws CommandError */
export async function syncSiteRules(platform: Platform, family: IpFamily, wanted: readonly string[]): Promise<void> {
  const iptables = (...args: string[]): Promise<string> =>
    runCommand(programs[family], ["-w", "-t", "nat", ...args], { platform });
  const list = (chain: string): Promise<string> =>
    readCommand(programs[family], ["-w", "-t", "nat", "-S", chain], { platform });
  const listings = await Promise.all(["OUTPUT", "PREROUTING", "POSTROUTING"].map(list));
  const present = listings.flatMap((listing) => listing.split("\n")).filter((rule) => rule.includes(`${comment} `));
  for (const rule of wanted) if (!present.includes(rule)) await iptables(...rule.replace("-A", "-I").split(" "));
  for (const rule of present) if (!wanted.includes(rule)) await iptables(...rule.replace("-A", "-D").split(" "));
}

/** Removes the held address and the rules. @throws CommandError */
export async function leaveSite(platform: Platform, address: string): Promise<void> {
  await holdAddress(platform, undefined);
  await syncSiteRules(platform, ipFamily(address) ?? "IPv4", []);
}
